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
meters = None if os.environ.get("WITHOUT_SHARDS") else node.sharded("meters", shards=4, copies=1)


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


class Meter(dunlin.Object, sharded=meters):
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


@dataclasses.dataclass(frozen=True)
class Alcove:
    width: int

    def __post_init__(self):
        if self.width <= 0:
            raise ValueError("a width\nmust be positive")


class Joiner(dunlin.Object):
    name: dunlin.Unique[str]
    email: dunlin.Unique[str] = dunlin.field(ignore_case=True)
    age: int = dunlin.field(min=18, max=150)
    motto: str = dunlin.field(max_length=5)
    floor: int
    desk: int = dunlin.field(unique_with="floor")
    house: Alcove | None = dunlin.field(stored_as="home")
    office: Alcove | None


class Jotting(dunlin.Object):
    title: str
    note: str
    by: dunlin.Ref[Joiner]
    at: dunlin.Indexed[datetime]
    read: datetime | None
    alarms: dunlin.Set[datetime]


class Chit(dunlin.Object):
    number: dunlin.Indexed[int]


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
    ada = node.create(Joiner, "1", name="ada", email="ada@example.org", age=36, floor=1, desk=7)
    node.create(Joiner, "2", name="bob", email="bob@example.org", age=40, floor=1, desk=8)
    at, read = repeated + timedelta(seconds=5.25), full.visit.at
    node.create(Jotting, "early", title="Dragons", by=ada, at=at - timedelta(hours=1), read=read, alarms={read})
    read += timedelta(seconds=0.5)
    node.create(Jotting, "late", title="Bees", by=ada, at=at - timedelta(minutes=45), read=read)
    node.create(Jotting, "twice", title="Owls", by=ada, at=at)
    for number in range(120):
        node.open(Chit, f"{number:03}").number = number


def types_for_serve():
    """The classes of this file, as `dunlin serve --types` takes them."""
    def fields_of(cls):
        rules = {"erase_wins": cls._dunlin_erase_wins, "transactional": cls._dunlin_transactional}
        rules["key<int>"] = cls._dunlin_key_type is int
        whole = {f"rule{n}": word for n, word in enumerate(rules) if rules[word]}
        return {name: form.declaration() for name, form in cls._forms.items()} | whole

    classes = [one for one in globals().values() if isinstance(one, type) and issubclass(one, dunlin.Object)]
    return {cls.__name__: fields_of(cls) for cls in classes}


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
    app.get("/types")(types_for_serve)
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
