"""Slices, `__date`, the order of integer keys, and words, in each kind of class. test_places.py has the table of calls."""

import asyncio
import itertools
import json
import random
import subprocess
import sys
import warnings
from datetime import UTC, date, datetime, timedelta
from operator import eq, ge, gt, le, lt
from types import SimpleNamespace
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

import dunlin
import pytest
from conftest import PROGRAMS
from django.core.paginator import EmptyPage, Paginator
from dunlin import Q, Ref
from test_inspector import call
from test_places import KINDS

KEYS = [-(2**63), -20, -3, 0, 1, 2, 9, 10, 11, 99, 100, 1000, 2**63 - 1]
NUMBERS = itertools.count()  # the inspector needs a name that only one class has
OSLO = ZoneInfo("Europe/Oslo")


@pytest.fixture(params=KINDS)
def at(request):
    with dunlin.Node(data="state") as node, warnings.catch_warnings(action="error"):
        is_sharded = "sharded" in request.param
        options = {"transactional": "transactional" in request.param}
        options |= {"sharded": node.sharded("port", shards=4)} if is_sharded else {}

        class Ferry(dunlin.Object, name=f"Ferry{next(NUMBERS)}", **options):
            id: dunlin.Key[int]
            deck: dunlin.Indexed[int]
            seats: int
            sister: Ref["Ferry"] | None
            left: dunlin.Indexed[datetime | None]
            built: date | None
            sign: dunlin.Searchable[str]

        def fill():
            for key in random.Random(1).sample(KEYS, len(KEYS)):
                node.create(Ferry, key, deck=key % 2, seats=key % 3, sister=KEYS[-1 - KEYS.index(key)] if key else None, sign="open sea")

        def tool(command, *words):
            words = [PROGRAMS / "dunlin", command, "state", Ferry._name, *words, *["--space", "port"] * is_sharded]
            done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
            return done.stderr or done.stdout

        def tool_keys(*words):
            return [int(json.loads(line)["key"]) for line in tool("query", *words, "--json").splitlines()]

        def over_http(**words):
            """Follows the links to all pages."""
            target, found = f"/v1/{'port' if is_sharded else 'main'}/{Ferry._name}?{urlencode(words)}&limit=3", []
            while target:
                status, body = call("GET", "/?" + urlencode({"target": target}), app=dunlin.WsgiInspector(node, lambda _: "read"))
                assert status == 200, body
                page = json.loads(body)
                found, target = found + (page["keys"] if "keys" in page else [row["key"] for row in page["rows"]]), page["next"]
            return numbers(found)

        yield SimpleNamespace(node=node, Ferry=node.declare(Ferry), all=node.all(Ferry), fill=fill, tool=tool, tool_keys=tool_keys, over_http=over_http)


def numbers(found):
    return [one.id if isinstance(one, dunlin.Object) else int(one if isinstance(one, str) else one[0]) for one in found]


def in_pages(query):
    rows = query.limit(2).rows()
    return [*rows, *in_pages(query.after(rows[-1]))] if rows.has_more else rows


def test_integer_keys_are_listed_as_numbers(at):
    at.fill()
    for found in (at.all, at.all.keys(), at.all.objects(), at.all.json(), at.all.page(), in_pages(at.all), at.all.scan().rows()):
        assert numbers(found) == KEYS
    assert numbers(at.all.keys(after=2, limit=2)) == [9, 10]
    assert at.all.keys(prefix="1") == ["1", "10", "100", "1000", "11"]
    assert numbers([at.all.first(), at.all.last()]) == [KEYS[0], KEYS[-1]]
    assert numbers(map(json.loads, at.tool("ls").split())) == at.over_http(prefix="") == at.over_http(objects="") == at.over_http(order="id") == KEYS
    assert at.over_http(order="key", descending="") == KEYS[::-1]


def test_a_condition_leaves_integer_keys_in_their_order(at):
    at.fill()
    odd = [key for key in KEYS if key % 2]
    for query, keys in (
        (at.all.where(deck=1), odd),
        (at.all.where(deck__in=[0, 1]), KEYS),
        (at.all.where(deck=1, seats=0), [key for key in odd if key % 3 == 0]),
        (at.all.where(Q(deck__gt=0)), odd),
        (at.all.where(Q(deck=1) | Q(id=10)), sorted([*odd, 10])),
        (at.all.where(sign__words="sea"), KEYS),
        (at.all.where(sister__deck=1), [key for key, sister in zip(KEYS, KEYS[::-1]) if key and sister % 2]),
        (at.all.scan().exclude(deck=0), odd),
    ):
        assert numbers(query) == numbers(query.objects()) == numbers(query.page()) == numbers(in_pages(query)) == numbers(query.json()) == keys
        assert (query.first().id, query.last().id, query.rank(keys[2]), query.count()) == (keys[0], keys[-1], 2, len(keys))
    assert at.all.where(deck=1).rows() == [(str(key), 1) for key in odd]
    with at.all.where(deck=1).after(("1", 1)).limit(2).watch() as changes:
        assert changes.next(timeout=30) == [("9", 1), ("11", 1)]
    assert at.tool_keys("deck=1") == at.over_http(**{"where.deck": 1}) == at.over_http(filter='{"deck":1}') == odd
    assert at.tool_keys("deck=1", "--descending") == odd[::-1]


def test_references_to_integer_keys_sort_as_numbers(at):
    at.fill()
    sisters = {key: KEYS[-1 - KEYS.index(key)] for key in KEYS if key}
    keys = [0, *sorted(sisters, key=sisters.get)]
    assert at.all.order_by("sister").rows() == in_pages(at.all.order_by("sister")) == [(str(key), sisters.get(key)) for key in keys]
    assert numbers(at.all.order_by("-sister").objects()) == keys[::-1]
    assert in_pages(at.all.order_by("deck", "-sister")) == [(str(key), (key % 2, sisters.get(key))) for key in sorted(keys, key=lambda key: (key % 2, -keys.index(key)))]
    between = [key for key in keys[1:] if 9 <= sisters[key] <= 100]
    assert numbers(in_pages(at.all.where(sister__range=(9, 100)))) == numbers(at.all.order_by("sister").at_least(9).at_most(100)) == between
    assert at.all.scan().exclude(sister__lt=9).count() == 1 + sum(one >= 9 for one in sisters.values())
    assert at.tool_keys("--order", "sister") == at.over_http(order="sister") == keys
    assert at.over_http(**{"order": "sister", "from": 9, "to": 100}) == between


def test_the_tool_needs_no_second_index_for_integer_keys(at):
    at.fill()
    assert "has no index" in at.tool("query", "--order", "seats")
    at.all.count_by("deck"), at.all.order_by("deck").rows()
    assert at.tool_keys("deck=1") == [key for key in KEYS if key % 2]
    at.tool("query", "sister=9", "--order", "deck", "--build")
    assert "$number" not in subprocess.check_output([PROGRAMS / "dunlin", "indexes", "state"], text=True)


def test_a_transaction_sorts_its_own_integer_keys(node):
    class Berth(dunlin.Object, transactional=True):
        id: dunlin.Key[int]
        quay: dunlin.Indexed[int]

    def look():
        node.create(Berth, 20), node.erase(node.get(Berth, 9))
        return [numbers(one) for one in (node.all(Berth), node.all(Berth).where(quay=0), node.all(Berth)[0:])]

    node.create_many(Berth, [{"id": key} for key in (100, 9, 3)])
    assert node.transact(look) == [[3, 20, 100]] * 3


def test_only_an_order_by_random_keys_is_refused(at):
    orders = (lambda: at.all.order_by("-id").limit(5).page(), lambda: list(at.all.order_by("pk")), lambda: list(at.all.order_by("id").objects()), at.all.last)
    at.node.create(at.Ferry, 2024)
    for read in orders:
        read()
    at.node.create(at.Ferry)
    at.all.page(), list(at.all), at.all.order_by("deck", "id").page(), at.all.where(deck=0).first()
    for read in orders:
        with pytest.raises(dunlin.BadCall, match=r"`id: dunlin.Key\[int\] = dunlin.field\(sequence=True\)`"):
            read()


def test_a_slice_is_a_page(at):
    at.fill()
    for query, keys in ((at.all, KEYS), (at.all.order_by("-id").skip(2).limit(6), KEYS[::-1][2:8]), (at.all.after(("2", None)), KEYS[6:])):
        for part in (slice(2), slice(3, 5), slice(4, None), slice(5, 2), slice(5, 50), slice(40, 50), slice(None, None, 1)):
            assert numbers(query[part]) == keys[part]
        assert query[1].id == keys[1]
        with pytest.raises(IndexError):
            query[len(keys)]
    for wrong in (-1, slice(-3, None), slice(0, -1), slice(0, 4, 2)):
        with pytest.raises(ValueError, match="no negative position and no step"):
            at.all[wrong]
    with pytest.raises(TypeError, match=r"node.get\(\)"):
        at.all["9"]


def test_the_paginator_of_django_takes_a_query(at):
    assert list(Paginator(at.all, 5).page(1)) == []
    at.node.create_many(at.Ferry, ({"id": key, "deck": key % 2} for key in range(230)))
    for query, keys in ((at.all, range(230)), (at.all.where(deck=1).order_by("-id"), range(229, 0, -2))):
        pages, wanted = Paginator(query, 110, orphans=5), Paginator(keys, 110, orphans=5)
        assert (pages.count, [numbers(page) for page in pages]) == (wanted.count, [list(page) for page in wanted])
        assert (len(pages.page(1)), pages.get_page(99)[-1].id) == (len(wanted.page(1)), keys[-1])
        with pytest.raises(EmptyPage):
            pages.page(4)


def test_a_date_selects_the_times_of_its_day(at):
    day = date(2026, 3, 29)  # in Oslo, it has 23 hours
    midnight = datetime(2026, 3, 29, tzinfo=UTC)
    times = [midnight + timedelta(hours=hours, microseconds=less) for hours in (-24, -1, 0, 22, 23, 24, 48) for less in (-1, 0)]
    at.node.create_many(at.Ferry, [{"id": 99}, *({"id": key, "left": one} for key, one in enumerate(times))])
    for how, holds in {"": eq, "__exact": eq, "__gte": ge, "__gt": gt, "__lte": le, "__lt": lt}.items():
        name = f"left__date{how}"
        for given, its_day, zone in ((day, day, UTC), (datetime(2026, 3, 29, 23, 30, tzinfo=OSLO), day, OSLO), (date.min, date.min, UTC), (date.max, date.max, UTC)):
            keys = [key for key, one in enumerate(times) if holds(one.astimezone(zone).date(), its_day)]
            assert numbers(in_pages(at.all.where(**{name: given}))) == numbers(at.all.where(Q(**{name: given}))) == keys, (name, given)
            assert at.all.scan().exclude(**{name: given}).count() == len(times) + 1 - len(keys)
            if zone is UTC:
                assert at.tool_keys(f"{name}={given}", "--scan") == at.over_http(filter=json.dumps({name: str(given)})) == keys
    two = [date(2026, 3, 27), date(2026, 3, 30)]
    assert numbers(at.all.where(left__date__in=two)) == at.tool_keys("left__date__in=2026-03-27,2026-03-30", "--scan") == [0, 11, 12]
    assert numbers(at.all.where(left__date__range=two)) == at.tool_keys("left__date__range=2026-03-27,2026-03-30", "--scan") == list(range(13))
    assert numbers(at.all.where(left__date__isnull=True)) == [99]
    assert at.all.where(left__date=day).explain().examined == 0
    at.node.create(at.Ferry, 100, sister=5)
    assert numbers(asyncio.run(at.all.where(sister__left__date=day).apage())) == [100]


def test_a_wrong_date_says_what_to_pass(at):
    for condition, text in (
        ({"left__date": "2026-03-29"}, "takes a date"),
        ({"left__date": None}, "takes a date"),
        ({"left__date": datetime(2026, 3, 29)}, "with a time zone"),
        ({"left__date__range": [date.min]}, "the least and the greatest"),
        ({"left__date__in": [date.min] * 301}, "at most 300"),
        ({"left__date__contains": date.min}, "does not know '__date__contains'"),
        ({"built__date": date.min}, "leave out __date"),
    ):
        with pytest.raises((TypeError, dunlin.BadCall), match=text):
            at.all.scan().where(**condition).count()
    for wrong in ("2026-02-30", "2026-3-29", "+026-03-29", "today"):
        assert f'takes a date such as 2026-12-24, and not "{wrong}"' in at.tool("query", f"left__date={wrong}", "--scan")
    assert "needs a field with times" in at.tool("query", "deck__date=2026-03-29", "--scan")


def test_a_date_is_refused_if_django_has_another_time_zone():
    program = """
import datetime, dunlin, django.conf, django.utils.timezone as zones
django.conf.settings.configure(TIME_ZONE="UTC")
class Tide(dunlin.Object):
    at: dunlin.Indexed[datetime.datetime]
tides = dunlin.Node().all(Tide)
tides.where(at__date=zones.localdate())
zones.activate("Europe/Oslo")
tides.where(at__date=zones.localtime())
tides.where(at__date=zones.localdate())
"""
    said = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120, check=False).stderr
    assert '"<string>", line 10' in said and "BadCall" in said and "Django's time zone is Europe/Oslo" in said


def test_a_mark_belongs_to_the_character_before_it(at):
    table = [  # a text, words that it has, and words that it lacks
        ("I \u2764\ufe0fParis", ["paris", "\u2764\ufe0fParis"], ["\ufe0f"]),
        ("\u0301first -\u0301\u0302second", ["first", "second"], ["\u0301"]),
        ("cafe\u0301s", ["CAFE\u0301S"], ["cafe", "cafes", "s"]),
        ("हिन्दी", ["हिन्दी"], ["ह"]),
        ("か\u3099x", ["か\u3099", "x"], ["か"]),
        ("葛\U000e0100y", ["葛", "y"], []),
        ("co\u00adop\u200e left\u200bright", ["coop", "co\u00adop", "left", "right"], ["co", "op"]),
        ("\U0001f469\U0001f3fd\u200d\u2695\ufe0fDoctor", ["doctor"], []),
    ]
    for key, (text, has, lacks) in enumerate(table):
        at.node.create(at.Ferry, key, sign=text)
        assert [word for word in has + lacks if at.all.where(sign__words=word, id=key).exists()] == has
        assert all(numbers(at.all.where(sign__search=word)) == [key] for word in has)
