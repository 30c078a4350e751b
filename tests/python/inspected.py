"""A store with an inspector, for the tests. The cookie `right` stands for the application's log-in."""

import dataclasses
import enum
import os
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from http.cookies import SimpleCookie
from typing import Annotated, Literal
from uuid import UUID

import dunlin

MARKUP = '<img src=x onerror="throw 1">/ü?#%'
node = dunlin.Node(data=os.environ.get("DUNLIN_DATA", ":memory:"))
side = node.space("side")
mail = node.queue("mail")


class Stage(enum.Enum):
    DRAFT = 1
    PUBLIC = 2


class Editor(dunlin.Object):
    email: dunlin.Unique[str]


class Essay(dunlin.Object, erase_wins=True):
    title: str
    by: dunlin.Ref[Editor]
    likes: dunlin.Indexed[dunlin.Counter]
    serial: int
    tags: dunlin.Indexed[dunlin.Set[str]]
    stage: Stage = Stage.DRAFT
    due: datetime | None
    votes: dunlin.Map[str, dunlin.Counter]


class Critique(dunlin.Object):
    on: dunlin.Ref[Essay] = dunlin.field(cascade=True)


class Tallied(dunlin.Object):
    points: dunlin.Indexed[int]


class Meter(dunlin.Object, sharded=node.sharded("meters", shards=4, copies=1)):
    number: dunlin.Unique[int]
    owner: dunlin.Ref[Editor]


@dataclasses.dataclass(frozen=True)
class Visit:
    at: datetime
    guests: int


class Specimen(dunlin.Object, label="caption", columns=["born", "shift", "price", "spare"]):
    id: dunlin.Key[int]
    caption: str = dunlin.field(required=True, stored_as="heading")
    born: date | None
    shift: timedelta
    price: Annotated[Decimal, dunlin.Places(2)] = dunlin.field(min=0)
    spare: int | None = 3
    plan: Literal["a, <b>", "gold"] = "gold"
    active: bool = True
    ratio: float
    token: UUID | None
    extra: dunlin.Json
    raw: bytes
    visit: Visit | None
    holidays: tuple[date, ...]
    hours: dunlin.Map[date, timedelta]
    readers: dunlin.Set[dunlin.Ref[Editor]]
    ends: dunlin.Expiry
    made: date = dunlin.field(default_factory=lambda: date(2020, 2, 29))
    pin: str = dunlin.field(secret=True)


class Pavilion(dunlin.Object, transactional=True):
    name: str


class Bench(dunlin.Object, transactional=True):
    hall: dunlin.Ref[Pavilion] = dunlin.field(cascade=True)


class Rental(dunlin.Object, transactional=True):
    bench: dunlin.Ref[Bench] = dunlin.field(protect=True)


class Placard(dunlin.Object):
    hall: dunlin.Ref[Pavilion] | None = dunlin.field(set_none=True)


@dataclasses.dataclass(frozen=True)
class Credentials:
    user: str
    phrase: str


class Drawer(dunlin.Object):
    code: str = dunlin.field(secret=True)


class Strongbox(dunlin.Object):
    notes: str
    opened: datetime
    record: dunlin.Maximum[int]
    turns: dunlin.Counter
    worth: Decimal
    pem: str = dunlin.field(secret=True)
    login: Credentials | None = dunlin.field(secret=True)
    drawers: dunlin.Map[str, Drawer]
    guards: dunlin.List[str]


class Docket(dunlin.Object):
    on: dunlin.Ref[Critique] = dunlin.field(cascade=True)


class Pew(dunlin.Object):
    id: dunlin.Key[int]
    seats: int


class Unwritten(dunlin.Object):
    text: str = "first"


@mail.work(attempts=1)
def send(job):
    if not dunlin.exists(node.open(Tallied, "mail works")):
        raise ValueError(job.payload)
    node.open(Tallied, "sent").points = 1


def fill():
    ada = node.create(Editor, MARKUP, email="ada@example.org")
    bob = node.create(Editor, "bob", email="bob@example.org")
    due = datetime(2030, 1, 2, 3, 4, 5, 678901, UTC)
    for key, by, likes in [("a", ada, 2), ("b", bob, 3), ("c", ada, 1)]:
        essay = node.create(Essay, key, title=MARKUP, by=by, serial=2**63 - 2, tags={key, MARKUP}, due=due)
        essay.likes += likes
        node.create(Critique, f"on {key}", on=essay)
        node.create(Meter, key, number=likes, owner=by)
    node.open(Tallied, "none").points = 0
    for number in range(120):
        side.open(Tallied, f"{number:03}").points = -number
    mail.push(MARKUP)


def fill_for_browser():
    fill()
    full, day = node.create(Specimen, 1, caption="One"), date(1990, 5, 17)
    del full.spare, full.plan, full.active  # create() has stored their defaults
    full.caption, full.pin, full.raw, full.price = "One\r\ntwo", "sesame", b"\0\xff", Decimal("12.5")
    full.born, full.shift, full.hours[day] = day, timedelta(hours=2), timedelta(minutes=90)
    full.visit = Visit(datetime(2030, 1, 2, 3, 4, 5, 678901, UTC), 2)
    node.create(Specimen, 2, caption="Other", spare=None)
    for name in ("east", "north", "west"):
        hall = node.create(Pavilion, name, name=name.title())
        bench = node.create(Bench, name, hall=hall)
        node.create(Placard, name, hall=hall)
    node.create(Rental, bench=bench)
    node.create_many(Pew, [{"id": key} for key in (10, 100, 9)])
    repeated = datetime(2030, 11, 3, 9, 30, tzinfo=UTC)  # the second 01:30 of that night in Los Angeles
    box = node.create(Strongbox, "a", notes="a\r\nb\nc\rd", opened=repeated, record=5, drawers={"top": {"code": "1"}})
    box.turns += 2**60 + 1
    node.create(Strongbox, "b", guards=["a", "b", "c"]).turns += 10


def right_in(cookies):
    found = SimpleCookie(cookies).get("right")
    return found and found.value


def asgi():
    from fastapi import FastAPI, Request

    async def access(scope):
        return Request(scope).cookies.get("right")

    app = FastAPI(lifespan=node.lifespan)
    app.mount("/staff/data", dunlin.AsgiInspector(node, access))
    app.get("/fill")(fill_for_browser)
    return app


def django():
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse
    from django.urls import path

    csrf = ["django.middleware.csrf.CsrfViewMiddleware"]
    settings.configure(ROOT_URLCONF=__name__, SECRET_KEY=os.urandom(16).hex(), ALLOWED_HOSTS=["*"], MIDDLEWARE=csrf)
    urlpatterns.append(path("staff/data", dunlin.DjangoInspector(node, lambda request: request.COOKIES.get("right"))))
    urlpatterns.append(path("fill", lambda _: HttpResponse(fill_for_browser() or "null")))
    node.start()
    return get_wsgi_application()


urlpatterns = []
