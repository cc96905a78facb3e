# SPDX-License-Identifier: Apache-2.0
import pathlib

from django.conf import settings
from django.db import connection
from django.http import HttpResponse, JsonResponse
from django.urls import path

from shop.models import Order
from shop.tasks import confirm


def orders(request):
    """Lists the orders that the worker has confirmed."""
    if request.method == "POST":
        confirm.delay(Order.objects.create(text=request.POST["text"]).id)
    return JsonResponse([order.text for order in Order.objects.filter(confirmed=True).order_by("id")], safe=False)


def uploads(request):
    """Lists the texts of the uploaded files."""
    folder = pathlib.Path("/app/uploads")
    for file in request.FILES.values():
        (folder / file.name).write_bytes(file.read())
    return JsonResponse(sorted(file.read_text() for file in folder.iterdir()), safe=False)


def about(request):
    with connection.cursor() as sql:
        sql.execute("select count(*) from invoices")
        return JsonResponse({"release": "release 1", "invoices": sql.fetchone()[0], "debug": settings.DEBUG})


urlpatterns = [path("orders", orders), path("uploads", uploads), path("about", about),
               path("health", lambda request: HttpResponse("ok"))]
