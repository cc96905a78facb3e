# SPDX-License-Identifier: Apache-2.0
from django.db import models


class Order(models.Model):
    text = models.TextField()
    confirmed = models.BooleanField(default=False)
