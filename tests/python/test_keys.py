"""A key knows its class and its space, and every call takes and refuses the same keys."""

import dataclasses
import enum
from uuid import UUID

import dunlin
import pytest
from dunlin import Ref, field

ID = UUID("12345678-1234-5678-1234-56781234abcd")


class Owner(dunlin.Object, erase_wins=True):
    id: dunlin.Key[int]
    name: dunlin.Indexed[str]


class Heir(Owner):
    share: int


class Device(dunlin.Object):
    id: dunlin.Key[UUID]
    name: str


@dataclasses.dataclass(frozen=True)
class Loan:
    to: Ref[Owner]


class Room(dunlin.Object):
    user: Ref[Owner]
    loan: Loan | None


class House(dunlin.Object, erase_wins=True):
    id: dunlin.Key[int]
    owner: Ref[Owner] | None
    keeper: dunlin.Unique[Ref[Owner] | None]
    heir: Ref[Owner] | None = field(set_none=True)
    loan: Loan | None
    earlier: tuple[Ref[Owner], ...]
    guests: dunlin.Set[Ref[Owner]]
    queue: dunlin.List[Ref[Owner]]
    rents: dunlin.Map[Ref[Owner], int]
    seats: dunlin.Map[str, Ref[Owner]]
    rooms: dunlin.Map[str, Room]
    family: dunlin.Tree[Ref[Owner]]


class Deed(dunlin.Object, transactional=True):
    owner: Ref[Owner] | None

    @dunlin.method
    def sell(self, to):
        self.owner = to


class Known(enum.Enum):
    ADA = 1
    PHONE = ID


LOOKUPS = {
    "open": lambda space, cls, key: space.open(cls, key),
    "open_many": lambda space, cls, key: space.open_many(cls, iter([key]))[0],
    "get": lambda space, cls, key: space.get(cls, key),
    "get by pk": lambda space, cls, key: space.get(cls, pk=key),
    "get with a condition": lambda space, cls, key: space.get(cls, id=key, name="ada"),
    "get_or_create": lambda space, cls, key: space.get_or_create(cls, key)[0],
    "load": lambda space, cls, key: space.load(cls, iter([key])).popitem()[1],
    "pk": lambda space, cls, key: space.all(cls).where(pk=key).first(),
    "pk__in": lambda space, cls, key: space.all(cls).where(pk__in=iter([key])).first(),
    "Q": lambda space, cls, key: space.all(cls).where(dunlin.Q(key=key)).first(),
}
BY_KEY = {
    **LOOKUPS,
    "create": lambda space, cls, key: space.create(cls, key),
    "create_missing": lambda space, cls, key: space.create_missing(cls, [{"key": key}]),
    "rank": lambda space, cls, key: space.all(cls).order_by("name").rank(key),
    "keys": lambda space, cls, key: space.all(cls).keys(after=key),
}
BY_REFERENCE = {
    "create": lambda space, house, to: space.create(House, owner=to),
    "create with a rule": lambda space, house, to: space.create(House, heir=to),
    "create with a set": lambda space, house, to: space.create(House, guests={to}),
    "create with an iterator": lambda space, house, to: space.create(House, queue=iter([to])),
    "create with an element": lambda space, house, to: space.create(House, rooms={"a": {"user": to}}),
    "create_many": lambda space, house, to: space.create_many(House, [{"earlier": (to,)}]),
    "get_or_create": lambda space, house, to: space.get_or_create(House, keeper=to),
    "update": lambda space, house, to: space.update(house, loan=Loan(to)),
    "update_many": lambda space, house, to: space.update_many([house], owner=to),
    "update of a query": lambda space, house, to: space.all(House).update(owner=to),
    "assignment": lambda space, house, to: setattr(house, "owner", to),
    "assignment in an element": lambda space, house, to: setattr(house.rooms["a"], "user", to),
    "transaction": lambda space, house, to: space.get(Deed, "d").sell(to),
    "set": lambda space, house, to: house.guests.update([to]),
    "list": lambda space, house, to: house.queue.append(to),
    "key of a map": lambda space, house, to: house.rents.update({to: 1}),
    "value of a map": lambda space, house, to: house.seats.setdefault("a", to),
    "tree": lambda space, house, to: house.family.add("a", to),
    "condition": lambda space, house, to: space.all(House).where(owner=to).count(),
    "condition with a list": lambda space, house, to: space.all(House).where(owner__in=[to]).count(),
    "join": lambda space, house, to: space.all(House).where(owner__pk=to).count(),
}


def forms_of(one):
    return one, dunlin.ref(one), dunlin.snapshot(one)


def with_strangers(node, name):
    """A space, its owner 1, and objects of other classes and spaces that have the same key."""
    spaces = {"main": node, "north": node.space("north"), "south": node.space("south")}
    owners = {one: space.create(Owner, 1, name="ada") for one, space in spaces.items()}
    space, own = spaces[name], owners.pop(name)
    return space, own, [*owners.values(), space.create(House, 1), space.create(Heir, 1)]


@pytest.mark.parametrize("name", ["main", "north"])
def test_each_call_takes_each_form_of_a_key(node, name):
    space = node.space(name)
    ada, phone = space.create(Owner, 1, name="ada"), space.create(Device, ID, name="ada")
    for one, keys in (ada, [1, "1", "01", Known.ADA]), (phone, [ID, str(ID), str(ID).upper(), ID.hex, Known.PHONE]):
        for key in *keys, *forms_of(one):
            assert key in space.all(type(one))
            assert [call for call, find in LOOKUPS.items() if find(space, type(one), key) != one] == []


@pytest.mark.parametrize("name", ["main", "north"])
def test_each_call_refuses_a_key_of_another_class_or_space(node, name):
    space, _, strangers = with_strangers(node, name)
    for key in (form for one in strangers for form in forms_of(one)):
        assert key not in space.all(Owner)
        for call in BY_KEY.values():
            with pytest.raises(dunlin.BadValue, match=r"not (House|Heir|of the space).*plain key"):
                call(space, Owner, key)


@pytest.mark.parametrize("name", ["main", "north"])
@pytest.mark.parametrize("call", BY_REFERENCE)
def test_a_reference_takes_only_its_own_class_and_space(node, name, call):
    space, own, strangers = with_strangers(node, name)
    house, _ = space.get(House, 1), space.create(Deed, "d")
    before = list(space.all(House).json())
    for key in (form for one in strangers for form in forms_of(one)):
        with pytest.raises(dunlin.BadValue, match=r"not (House|Heir|of the space).*plain key"):
            BY_REFERENCE[call](space, house, key)
    assert list(space.all(House).json()) == before
    BY_REFERENCE[call](space, house, dunlin.ref(own))


def test_a_query_gives_only_keys_of_its_own_class_and_space(node):
    north, own, _ = with_strangers(node, "north")
    north.create(House, 2, owner=own)
    calls = [
        lambda query: north.all(Owner).where(pk__in=query).count(),
        lambda query: north.all(House).where(owner__in=query).count(),
        lambda query: len(north.load(Owner, query)),
        lambda query: len(north.open_many(Owner, query)),
    ]
    for call in calls:
        assert call(north.all(Owner)) == call(north.all(Owner).where(name="ada")) == 1
        for query in north.all(House), node.all(Owner), node.all(Owner).where(name="nobody"):
            with pytest.raises(dunlin.BadValue):
                call(query)


def test_a_reference_is_read_in_its_own_space(node):
    north, own, _ = with_strangers(node, "north")
    values = {"owner": own, "loan": Loan(own), "earlier": (own,), "guests": [own], "queue": [own], "rents": {own: 1}}
    house = north.create(House, 2, **values, seats={"a": own}, rooms={"a": {"user": own, "loan": Loan(own)}})
    house.family.add("a", own)
    north.create(Deed, "d", owner=own)
    houses, copy = north.all(House).where(owner=own), dunlin.plain(house)
    refs = [copy["loan"].to, *copy["earlier"], *copy["rents"], copy["rooms"]["a"]["loan"].to]
    for one in house, dunlin.snapshot(house), houses.page()[0]:
        refs += [one.owner, one.loan.to, *one.earlier, *one.guests, *one.queue, one.queue[0], *one.rents]
        refs += [*one.seats.values(), one.rooms["a"].user, one.rooms.copy()["a"].user, one.family["a"]]
    refs += [houses.rows()[0].value, next(iter(houses)).value, houses.count_by("owner")[0].value, houses.max("owner")]
    refs += [*houses.aggregate("owner", by="owner"), houses.aggregate("owner").min]
    refs += [node.transact(lambda: north.get(Deed, "d").owner)]
    refs += [house.guests.pop(), house.queue.pop(), house.rents.popitem()[0], house.rooms.pop("a")["loan"].to]
    for ref in refs:
        assert north.get(ref) == north.load([ref])[ref] == own == ref == 1
        assert ref != node.get(Owner, 1) and ref != dunlin.ref(node.get(Owner, 1))
        with pytest.raises(dunlin.BadValue, match="of the space 'north', not of the space 'main'"):
            node.get(ref)


def test_a_collection_of_another_space_brings_no_references(node):
    north, _, _ = with_strangers(node, "north")
    house = node.create(House, 2, guests=[1], rooms={"a": {"user": 1}})
    for values in {"guests": house.guests}, {"rooms": house.rooms}, {"rooms": {"a": house.rooms["a"]}}:
        with pytest.raises(dunlin.BadValue, match="not of the space 'north'"):
            north.create(House, **values)


def test_a_plain_key_crosses_spaces_and_classes(node):
    ada = node.create(Owner, 1)
    house = node.space("north").create(House, dunlin.key(ada), owner=dunlin.key(ada))
    assert node.get(Owner, str(house.owner)) == ada
