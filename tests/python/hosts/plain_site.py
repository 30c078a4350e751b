"""django_site.py without Django, whose SQL fails if it is imported before gevent's patches."""

import json

import counting

routes = {"/add": counting.add, "/call": counting.offer_functions()}


def application(request, start):
    answer = routes[request["PATH_INFO"]]()
    start("200 OK", [])
    return [json.dumps(answer).encode()]
