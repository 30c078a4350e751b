"""Makes site.sqlite3 and site.json, and pickles what Django's ORM reads from each. The dump has only milliseconds."""

import itertools
import pickle
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from uuid import uuid4

import django
from django.apps import apps
from django.conf import settings
from django.core.management import call_command

VALUES = {
    "nickname": [None, "", "null", "NULL", "007", "'=1", '"quoted"'],
    "story": ["", "Grüße 🐦\n\t\"{[\\", " "],
    "level": [1, 2],
    "side": ["left", "right"],
    "goals": [0, 7],
    "big": [None, 0, 2**63 - 1, -(2**63)],
    "weight": [0.0, 0.1 + 0.2, 1e300, -5e-324, 70.0, 1.2345678901234567e22],
    "fee": [None, Decimal(0), Decimal("0.00001"), Decimal("9999999999.99999"), Decimal("-1.234")],
    "active": [True, False],
    "agreed": [None, False, True],
    "born": [None, date(1990, 5, 17), date(1900, 1, 1)],
    "joined": [datetime(2024, 3, 31, 1, 30, 0, 123456, UTC), datetime(1969, 12, 31, tzinfo=UTC)],
    "wakes": [time(6, 30), time(0, 0, 1)],
    "shift": [None, timedelta(0), timedelta(hours=8), timedelta(microseconds=-1), timedelta(days=400, microseconds=5)],
    "extra": [None, {"a": [1, 1.0, None, "}\\"], "$bytes": 2**70}, "text", "5", 5, [], False, 0.1],
    "photo": [None, b"", b"\x00\xff"],
    "address": [None, "::1"],
    "file": ["", "a/b.png"],
}


def keep_what_the_orm_reads(path):
    found = {}
    for model in apps.get_app_config("club").get_models():
        rows = found[model.__name__] = {}
        for values in model.objects.values("pk", *(one.name for one in model._meta.fields)):
            one = model.objects.get(pk=values.pop("pk"))
            links = {f.name: set(getattr(one, f.name).values_list("pk", flat=True)) for f in model._meta.many_to_many}
            rows[str(one.pk)] = values | links | ({"wakes": str(one.wakes)} if "wakes" in values else {})
    Path(path).write_bytes(pickle.dumps(found))


settings.configure(
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "django.contrib.sessions", "club"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "working.sqlite3"}},
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    TIME_ZONE="Europe/Berlin",
)
django.setup()
call_command("migrate", run_syncdb=True, verbosity=0)
Squad, Skill, Athlete, Licence = apps.get_app_config("club").get_models()
squads = [Squad.objects.create(name=name) for name in ("red", "blue")]
skills = [Skill.objects.create(slug=slug, title=slug.title()) for slug in ("run", "1.0", "007")]
athletes = []
for k, values in zip(range(24), zip(*map(itertools.cycle, VALUES.values()), strict=True), strict=False):
    more = {"squad": squads[k % 2], "mentor": athletes[-1] if k % 3 else None, "email": f"{k}@example.org", "token": uuid4()}
    athletes.append(Athlete.objects.create(**dict(zip(VALUES, values, strict=True)), **more))
    athletes[-1].skills.set(skills[: k % 4])
    athletes[-1].follows.set(athletes[::5])
Licence.objects.create(athlete=athletes[3], url="https://example.org/")
Path("site.sqlite3").write_bytes(Path("working.sqlite3").read_bytes())
keep_what_the_orm_reads("site.sqlite3.pickle")
call_command("dumpdata", output="site.json", indent=2, verbosity=0)
call_command("loaddata", "site.json", verbosity=0)
keep_what_the_orm_reads("site.json.pickle")
