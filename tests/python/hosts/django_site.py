"""A site that uses dunlin beside SQL."""

import counting
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.management import execute_from_command_line
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import JsonResponse
from django.urls import path


def view_of(call):
    def view(request):
        answer = call()
        connection.cursor().execute("select 1")
        return JsonResponse(answer, safe=False)

    return view


urlpatterns = [path("add", view_of(counting.add)), path("call", view_of(counting.offer_functions()))]
database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(ROOT_URLCONF=__name__, DEBUG=True, SECRET_KEY="test", DATABASES={"default": database})
application, asgi = get_wsgi_application(), get_asgi_application()

if __name__ == "__main__":
    execute_from_command_line()
