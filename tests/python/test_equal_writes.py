"""The same writes, good and bad, have the same outcome from every caller, for every kind of class and in every kind of space.

A C++ node (writer.cpp) and a Python node hold half of the shards each. Only the C++ node has a gateway.
"""

import asyncio
import io
import json
import re
import subprocess
from http.client import HTTPConnection
from typing import Literal

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from dunlin import field

SPACES = ["main", "named", "spread"]
ADA = {"age": 36, "pin": "1234", "plan": "basic"}
# The action, the key, the values, and what the error must say. A @ stands for a prefix that differs for each caller.
REQUESTS = [
    ("create", "a", {"email": "@a", **ADA}, ""),
    ("create", "b", {"email": "@b"}, ""),
    ("create", "c", {"email": "@a"}, "another object has this value"),
    ("create", "c", {"age": 1}, "patron.email: a new object needs a value"),
    ("create", "c", {"email": "much too long"}, 'patron.email = "much too long": it must have at most 8 characters'),
    ("create", "c", {"email": "@c", "age": -1}, "patron.age = -1: it must be at least 0"),
    ("update", "a", {"plan": "gold", "age": 151}, "patron.age = 151: it must be at most 150"),
    ("update", "a", {"age": 1, "pin": "54321"}, r"patron.pin = \(secret\): it must have at most 4"),
    ("update", "a", {"age": 2, "plan": "tin"}, "patron.plan = .tin.: .* one of .?.basic"),
    ("update", "a", {"age": 3, "email": "@b"}, "patron.email '@b'"),
    ("update", "c", {"age": 4}, "there is no such object"),
    ("update", "b", {"email": "@e", "age": 150}, ""),
    ("create", "d", {"email": "@d"}, ""),
    ("erase", "d", {}, ""),
]
IN_THE_END = {"a": {"email": "@a", **ADA}, "b": {"email": "@e", "age": 150, "pin": "", "plan": None}}


def patrons(**options):
    class patron(dunlin.Object, **options):
        email: dunlin.Unique[str] = field(required=True, max_length=8)
        age: int = field(min=0, max=150)
        pin: str = field(secret=True, max_length=4)
        plan: Literal["basic", "gold"] | None

    return patron


def operations(values):
    return json.dumps([{"op": "set", "path": f"/{name}", "value": value} for name, value in values.items()])


class Callers:
    """Each returns the text of its error."""

    def __init__(self, process, name):
        self.process, self.type = process, name
        kind = {"name": name, "transactional": name == "strict_patron"}
        self.address, self.web = process.stdout.readline().split()
        self.node = node = dunlin.Node(data="py", listen="127.0.0.1:0", join=self.address)
        plain = node.space("named").declare(node.declare(patrons(**kind)))
        spread = patrons(sharded=node.sharded("spread", shards=8, copies=1), **kind)
        self.places = {"main": (node, plain), "named": (node.space("named"), plain), "spread": (node, spread)}
        self.admin = dunlin.WsgiInspector(node, lambda _: "write")

    def cpp(self, *request):
        print(json.dumps([self.type, *request]), file=self.process.stdin, flush=True)
        return self.process.stdout.readline().removesuffix("\n")

    def python(self, space, action, key, values, prefix=""):
        place, cls = self.places[space]
        try:
            result = getattr(place, prefix + action)(*((cls, key) if action == "create" else [place.get(cls, key)]), **values)
            if prefix:
                asyncio.run(result)
        except (dunlin.Error, ValueError) as problem:
            return str(problem)
        return ""

    def asyncio(self, *request):
        return self.python(*request, prefix="a")

    def to_gateway(self, method, target, body, headers):
        link = HTTPConnection(self.web, timeout=60)
        link.request(method, target, body, headers)
        with link.getresponse() as answer:
            found = answer.status, answer.headers.get("ETag"), answer.read().decode()
        link.close()
        return found

    def to_inspector(self, method, target, body, headers):
        sent = {"HTTP_" + name.upper().replace("-", "_"): value for name, value in headers.items()}
        sent |= {"REQUEST_METHOD": method, "QUERY_STRING": f"target={target}", "HTTP_SEC_FETCH_SITE": "same-origin"}
        sent |= {"CONTENT_LENGTH": str(len(body)), "wsgi.input": io.BytesIO(body.encode())}
        head = []
        [text] = self.admin(sent, lambda *parts: head.extend(parts))
        return int(head[0][:3]), dict(head[1]).get("ETag"), text.decode()

    def gateway(self, space, action, key, values, send=None):
        method, body = ("DELETE", "") if action == "erase" else ("PATCH", operations(values))
        headers = {"If-None-Match": "*"} if action == "create" else {}
        status, _, text = (send or self.to_gateway)(method, f"/v1/{space}/{self.type}/{key}", body, headers)
        assert status < 500
        assert '"1234"' not in text
        return json.loads(text)["detail"] if status >= 400 else ""

    def inspector(self, *request):
        return self.gateway(*request, send=self.to_inspector)

    def tool(self, space, action, key, values):
        name, *words = {
            "create": ["import", "-", "--type", self.type],
            "update": ["set", self.type, key, operations(values)],
            "erase": ["erase", self.type, key],
        }[action]
        command = [PROGRAMS / "dunlin", name, self.address, *words, "--space", space]
        row = json.dumps({"key": key, **values})
        return subprocess.run(command, input=row, capture_output=True, text=True, timeout=120, check=False).stderr

    def stored(self, space, prefix):
        place, cls = self.places[space]
        return {key[-1]: dunlin.plain(one, secrets=True) for key, one in place.load(cls, [prefix + key for key in "abcd"]).items()}

    def has_settled(self):
        command = [PROGRAMS / "dunlin", "status", self.address, "--quick"]
        shards = json.loads(subprocess.check_output(command))["sharded"]["spread"]
        return not shards["moving"] and shards["here"] < 8


@pytest.fixture(params=["patron", "strict_patron"])
def callers(request):
    with subprocess.Popen([PROGRAMS / "python_writer"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        made = Callers(process, request.param)
        with made.node:
            eventually(made.has_settled)
            yield made


def test_every_caller_in_every_space(callers):
    for space in SPACES:
        for name in ["cpp", "python", "asyncio", "gateway", "inspector", "tool"]:
            prefix = name[:3]
            requests, in_the_end = json.loads(json.dumps([REQUESTS, IN_THE_END]).replace("@", prefix))
            for action, key, values, expected in requests:
                said = getattr(callers, name)(space, action, prefix + key, values)
                assert re.search(expected or "^$", said), (space, name, action, values, said)
                assert "54321" not in said
            eventually(lambda where=(space, prefix), wanted=in_the_end: callers.stored(*where) == wanted)


def test_conditions_and_repeats(callers):
    def outcomes(send, space, key):
        def patch(values, **headers):
            return send("PATCH", target, operations(values), {name.replace("_", "-"): one for name, one in headers.items()})

        target = f"/v1/{space}/{callers.type}/{key}"
        _, tag, _ = made = patch({"email": key}, If_None_Match="*")
        return [
            made,
            patch({"age": 1}, If_None_Match="*"),
            patch({"age": 2}, If_Match=tag, Idempotency_Key=key),
            patch({"age": 3}, If_Match=tag),
            patch({"age": 4}),
            patch({"age": 2}, If_Match=tag, Idempotency_Key=key),
            patch({"age": 5}, Idempotency_Key=key),
            send("DELETE", target, "", {"If-Match": tag}),
            send("GET", target, "", {}),
        ]

    for number, send in enumerate([callers.to_gateway, callers.to_inspector] * 3):
        first, *others = (outcomes(send, space, f"k{number}") for space in SPACES)
        if callers.type == "strict_patron":
            assert [one[0] for one in first] == [200, 412, 200, 412, 200, 200, 422, 412, 200]
            assert [json.loads(first[at][2])["age"] for at in (5, 8)] == [2, 4]
        else:  # two nodes could accept the same tag
            assert [one[0] for one in first] == [200, 412, 400, 400, 200, 400, 200, 400, 200]
        assert others == [first, first]
