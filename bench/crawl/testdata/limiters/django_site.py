"""Serves each user 60 requests a minute, from any address. A refusal is a 429 with Retry-After."""

import os
from types import SimpleNamespace

import django
from django.conf import settings

# REST framework reads the settings when it is imported.
settings.configure(
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    REST_FRAMEWORK={"DEFAULT_THROTTLE_RATES": {"user": "60/min"}},
)
django.setup()

from django.core.servers.basehttp import run
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path
from rest_framework.authentication import BaseAuthentication
from rest_framework.throttling import UserRateThrottle
from rest_framework.views import APIView


class AnyKey(BaseAuthentication):
    def authenticate(self, request):
        key = request.headers["Authorization"].split()[-1]
        return SimpleNamespace(pk=key, is_authenticated=True), key


class Page(APIView):
    authentication_classes = [AnyKey]
    throttle_classes = [UserRateThrottle]

    def get(self, request, number):
        return HttpResponse("x" * int(os.environ["PAGE_SIZE"]))


urlpatterns = [path("api/<int:number>", Page.as_view())]

# One thread, because the throttle misses requests that overlap.
run("127.0.0.1", int(os.environ["PORT"]), get_wsgi_application())
