"""Shopping carts with Django, in one file. Run in this folder: gunicorn carts:application --workers 4"""

from datetime import timedelta

import dunlin
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, JsonResponse
from django.urls import path

node = dunlin.Node(data="state/")  # gunicorn.conf.py starts it in each worker


@node.declare
class Cart(dunlin.Object):
    items: dunlin.Map[str, dunlin.Counter]
    expires: dunlin.Expiry


def cart(request: HttpRequest, user: str) -> JsonResponse:
    mine = node.open(Cart, user)
    if request.method == "POST":
        with node.atomic():
            mine.items[request.GET["sku"]] += 1
            mine.expires.after(timedelta(days=7))
    return JsonResponse({"items": dunlin.plain(mine.items)})


urlpatterns = [path("carts/<str:user>", cart)]
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1", "localhost"])
application = dunlin.WsgiMiddleware(get_wsgi_application(), node)
