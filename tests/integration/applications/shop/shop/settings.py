# SPDX-License-Identifier: Apache-2.0
import os

SECRET_KEY = os.environ["SECRET_KEY"]
DEBUG = "DEBUG" in os.environ
ALLOWED_HOSTS = ["shop.test", "localhost"]
INSTALLED_APPS = ["shop"]
ROOT_URLCONF = "shop.urls"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "shop", "USER": "shop",
                         "PASSWORD": os.environ["DB_PASSWORD"]}}
