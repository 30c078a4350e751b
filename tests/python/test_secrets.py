"""A secret leaves only if the program asks for it (docs/guides/schema.md)."""

import copy
import io
import json
import pickle
import subprocess
import traceback
import warnings
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from typing import Annotated, Any, Literal

import dunlin
import pytest
import yaml
from conftest import PROGRAMS, ask, eventually, free_port, listens, run_script
from dunlin import field
from fastapi import FastAPI
from fastapi.encoders import jsonable_encoder
from test_applications import call_asgi
from test_schema import inspect, tool
from test_tool import run

CODE = "98765"


class Drawer(dunlin.Object):
    code: str = field(secret=True)
    row: int


class Teller(dunlin.Object):
    name: str
    pin: str = field(secret=True)
    drawers: dunlin.Map[str, Drawer]


@dataclass
class Shift:
    drawers: Any


WITHOUT = {"name": "ada", "drawers": {"a": {"row": 4}}}
MARKED = {"name": "ada", "pin": "(secret)", "drawers": {"a": {"code": "(secret)", "row": 4}}}
WHOLE = {"name": "ada", "pin": CODE, "drawers": {"a": {"code": CODE, "row": 4}}}


@pytest.fixture
def ada(node):
    return node.create(Teller, "ada", **WHOLE)


def test_a_plain_copy_has_the_secrets_that_the_program_asks_for(ada):
    with warnings.catch_warnings(action="error"):
        assert dunlin.plain([{"who": ada}], secrets=False) == [{"who": WITHOUT}]
        assert dunlin.plain(ada.drawers, secrets=False) == WITHOUT["drawers"]
        assert dunlin.plain(ada, secrets=True) == WHOLE
        assert ada == WHOLE and CODE not in repr(ada)
        drawer = ada.drawers.pop("a")
        assert CODE not in json.dumps(drawer)
        drawer["row"] += 1
        ada.drawers["b"] = drawer
        assert ada.drawers["b"].code == CODE
    with pytest.raises(TypeError, match="secrets='no'"):
        dunlin.plain(ada, secrets="no")


def through_json(one):
    return json.loads(json.dumps(one, default=dunlin.plain))


@pytest.mark.parametrize("copy_of", [dunlin.plain, dict, through_json, jsonable_encoder, lambda one: yaml.safe_load(yaml.safe_dump(one))])
def test_any_other_copy_has_a_marker_that_cannot_be_stored(node, ada, copy_of):
    made = copy_of(ada)
    assert made == MARKED
    for store in [
        lambda: node.create(Teller, **made),
        lambda: node.create(Teller, drawers=made["drawers"]),
        lambda: node.update(ada, pin=made["pin"]),
        lambda: setattr(ada, "pin", made["pin"]),
    ]:
        with pytest.raises(dunlin.BadValue, match="secrets=True"):
            store()
    assert ada == WHOLE and node.all(Teller).count() == 1


def test_a_copy_of_a_collection_has_the_marker_too(ada):
    assert copy.deepcopy(ada.drawers) == pickle.loads(pickle.dumps(ada.drawers)) == MARKED["drawers"]


def test_another_field_refuses_the_marker_but_takes_the_same_text(ada):
    with pytest.raises(dunlin.BadValue, match=r"Teller\.name"):
        ada.name = dict(ada)["pin"]
    ada.name = "(secret)"


@pytest.mark.parametrize("model", [None, Any, dict[str, Any]])
def test_a_route_sends_no_secret_unless_it_asks(ada, model):
    app = FastAPI()
    app.get("/", response_model=model)(lambda: {"one": ada, "list": [ada], "map": ada.drawers, "shift": Shift(ada.drawers)})
    app.get("/asks", response_model=model)(lambda: dunlin.plain(ada, secrets=True))
    drawers = MARKED["drawers"]
    assert call_asgi(app, "GET", "/")[0] == {"one": MARKED, "list": [MARKED], "map": drawers, "shift": {"drawers": drawers}}
    assert call_asgi(app, "GET", "/asks")[0] == WHOLE


def own_keys(node, type_name):
    """Empty while the node does not know the type."""
    done = subprocess.run([PROGRAMS / "dunlin", "ls", node.address, type_name], capture_output=True, timeout=60, check=False)
    return [json.loads(line) for line in done.stdout.splitlines()]


def test_no_reader_gets_the_result_of_a_transaction(pair):
    node, other = pair

    class Voucher(dunlin.Object, transactional=True):
        code: str = field(secret=True)

    assert node.transact(lambda: node.create(Voucher, "a", code=CODE).code, id="a") == CODE
    [key] = eventually(lambda: own_keys(other, "dunlin.result"))
    for at in pair:
        for target in (f"/v1/main/dunlin.result/{key}", f"/inspector/main/dunlin.result/{key}", "/v1/dunlin.decisions/dunlin.record?objects"):
            assert "does not show" in inspect(at, "GET", target)[1]
        shown = tool("get", at.address, "dunlin.result", key)
        assert CODE not in shown and "(secret)" in shown
        assert tool("export", at.address, "-").count(CODE) == 1  # the voucher
    assert other.transact(lambda: None, id="a") == CODE


def test_no_reader_gets_a_kept_reply_or_the_hash_of_its_request(start):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        node.create(Teller, "ada")
        port = free_port()
        start(PROGRAMS / "dunlin", "serve", "--anonymous", "--http", f"127.0.0.1:{port}", DUNLIN_JOIN=node.address, DUNLIN_SYNC_DEADLINE="60000")
        eventually(lambda: listens(port))
        url = f"http://127.0.0.1:{port}/v1/main/"
        change = [{"path": "/name", "op": "set", "value": "Ada"}]
        first, second = (ask("PATCH", url + "Teller/ada", change, **{"Idempotency-Key": "1"}) for _ in range(2))
        assert first == second and first["name"] == "Ada"
        [key] = eventually(lambda: own_keys(node, "dunlin.reply"))
        assert "does not show" in inspect(node, "GET", f"/v1/main/dunlin.reply/{key}")[1]
        kept = json.loads(tool("get", node.address, "dunlin.reply", key))
        assert kept["body"] == kept["request"] == "(secret)"


@pytest.mark.parametrize("kind", ["ordinary", "sharded", "transactional"])
def test_no_error_repeats_a_value_for_a_secret_field(node, kind):
    class Branch(dunlin.Object, erase_wins=True):
        name: str

    class Safe(dunlin.Object, transactional=kind == "transactional", sharded=node.sharded("s") if kind == "sharded" else None):
        word: str = field(secret=True, max_length=3)
        token: dunlin.Unique[str | None] = field(secret=True)
        number: int = field(secret=True, max=5)
        ratio: float = field(secret=True)
        sum: Annotated[Decimal, dunlin.Places(2)] = field(secret=True)
        side: Literal["a", "b"] = field(secret=True, default="a")
        extra: dunlin.Json = field(secret=True)
        codes: dunlin.Set[int] = field(secret=True)
        branch: dunlin.Ref[Branch] | None = field(secret=True, cascade=True)

    one, everything = node.create(Safe), node.all(Safe).scan()
    calls = [
        lambda name, value: node.create(Safe, **{name: value}),
        lambda name, value: node.create_many(Safe, [{name: value}] * 2),
        lambda name, value: node.update(one, **{name: value}),
        lambda name, value: node.get(Safe, **{name: value}),
        lambda name, value: node.get_or_create(Safe, **{name: value}),
    ]
    for how in "exact", "in", "range", "gte", "isnull", "contains":
        calls.append(lambda name, value, how=how: everything.where(**{f"{name}__{how}": value}).count())
    refusals = []
    for name in Safe.__annotations__:
        for value in CODE, int(CODE), int(CODE) * 10**30, Decimal(f"{CODE}.125"), [CODE], (CODE,):
            for call in calls:
                try:
                    call(name, value)
                except (dunlin.Error, TypeError, ValueError, OverflowError) as refusal:
                    refusals.append("".join(traceback.format_exception(refusal, limit=0)))
    assert len(refusals) > 300
    assert [one for one in refusals if CODE in one] == []


def test_the_error_for_a_result_does_not_repeat_it(node):
    with pytest.raises(TypeError, match="type set") as refused:
        node.transact(lambda: {"code": CODE, "tags": {1}}, id="a")
    assert CODE not in str(refused.value)


def test_the_errors_of_a_secret_collection_repeat_no_key_or_value(node):
    class Vault(dunlin.Object):
        codes: dunlin.Set[str] = field(secret=True)
        sums: dunlin.Map[str, dunlin.Map[str, Annotated[Decimal, dunlin.Places(2)]]] = field(secret=True)
        answers: dunlin.List[Literal["", "yes"]] = field(secret=True)
        opened: datetime = field(secret=True)

    vault, wrong = node.create(Vault), Decimal(f"0.{CODE}")
    for kind, call in [
        (KeyError, lambda: vault.codes.remove(CODE)),
        (KeyError, lambda: vault.sums.pop(CODE)),
        (KeyError, lambda: vault.sums["a"][CODE]),
        (ValueError, lambda: vault.sums["a"].update(b=wrong)),
        (ValueError, lambda: vault.sums["a"].setdefault("b", wrong)),
        (ValueError, lambda: vault.answers.index(CODE)),
        (ValueError, lambda: vault.answers.extend([CODE])),
        (TypeError, lambda: node.all(Vault).where(opened__date=CODE).count()),
    ]:
        with pytest.raises(kind) as raised:
            call()
        assert CODE not in "".join(traceback.format_exception(raised.value))
    vault.answers.append("yes")
    assert vault.answers == ["yes"]
    assert isinstance(vault.answers, dunlin.List)


def test_the_model_of_a_base_class_sends_no_secret_of_a_subclass(node):
    class Trainee(Teller):
        name: str = field(secret=True)
        badge: str = field(secret=True)

    app, trainee = FastAPI(), node.create(Trainee, badge=CODE, **WHOLE)
    app.get("/", response_model=Teller)(lambda: trainee)
    assert call_asgi(app, "GET", "/")[0] == {"drawers": WITHOUT["drawers"]}


def test_a_secret_that_a_subclass_declares_anew_stays_secret(node):
    with warnings.catch_warnings(action="error"):

        class WithDefault(Drawer):
            code = "1234"

        class WithHint(Drawer):
            code: str

        class WithRule(Drawer):
            code: str = field(max_length=5)

        drawers = [node.create(cls, code=CODE, row=4) for cls in (WithDefault, WithHint, WithRule)]
    assert dunlin.plain(drawers, secrets=False) == [{"row": 4}] * 3
    assert CODE not in repr(drawers)
    assert node.create(WithDefault).code == "1234"


def test_an_import_does_not_replace_objects_from_an_export_without_their_secrets():
    with dunlin.Node(data="state") as node:
        drawer = node.create(Drawer, "a", code=CODE, row=4)
        run("export", "state", "rows.db", "--format", "sqlite")
        drawer.row = 5
        assert b"would erase the secret Drawer.code" in run("import", "state", "rows.db", "--replace", status=1).stderr
        assert (drawer.code, drawer.row) == (CODE, 5)


def send(node, method, target, body=None, tag=None):
    """Returns the status and the ETag."""
    data, head = b"" if body is None else json.dumps(body).encode(), []
    sent = {"REQUEST_METHOD": method, "QUERY_STRING": f"target={target}", "HTTP_SEC_FETCH_SITE": "same-origin"}
    sent |= {"CONTENT_LENGTH": str(len(data)), "wsgi.input": io.BytesIO(data)} | ({"HTTP_IF_MATCH": tag} if tag else {})
    list(dunlin.WsgiInspector(node, lambda _: "write")(sent, lambda *parts: head.extend(parts)))
    return int(head[0][:3]), dict(head[1]).get("ETag")


def test_a_transactional_class_refuses_a_tag_for_a_change_of_a_secret(node):
    class Duel(dunlin.Object, transactional=True):
        move: str = field(secret=True)
        drawers: dunlin.Map[str, Drawer]
        turn: int

    def change(path, value, tag):
        return send(node, "PATCH", "/v1/main/Duel/a", {"op": "set", "path": path, "value": value}, tag)[0]

    duel = node.create(Duel, "a", move="none")
    tag = send(node, "GET", "/v1/main/Duel/a")[1]
    assert [change(path, "rock", tag) for path in ("/move", "/drawers/top/code")] == [400, 400]
    assert node.transact(lambda: duel.move) == "none"
    assert [change("/turn", 1, tag), change("/move", "rock", tag), change("/move", "rock", "*")] == [200, 412, 200]


def test_a_new_secret_is_hidden_as_soon_as_its_object_arrives():
    class Payee(dunlin.Object):
        iban: str = field(secret=True)

    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        run_script(f"""
class Payee(dunlin.Object):
    iban: str
with dunlin.Node(data="old", join="{node.address}") as node:
    node.create(Payee, "a", iban="{CODE}")
    node.receipt().copies(2, 30)
""")
        assert json.loads(tool("get", "state", "Payee", "a")) == {"iban": "(secret)"}
