"""The types of fields, and their model. The state of a field is what `dunlin.plain` gives for it, and is never mutated.

empty     the state before the first write
give      draws a whole new content, and returns its source text and its state
change    draws a statement that changes the field at `path`, and returns it with the new state
update    returns the state after `update` has got a new content
view      turns a live field, its plain copy or a state into something that can be compared
"""

import dunlin

from .values import INT, STR, Optional, changed_inside, changes_inside


class Field:
    is_value = False  # an assignment replaces it
    is_required = is_indexed = is_unique = can_be_tested = False
    has_text = False  # at any depth
    declaration = ""  # what follows the annotation
    factory = None  # a tuple with the value that the factory returns

    def assign(self, step, path, state):
        text, new = self.give(step)
        if not step.is_transactional:
            step.must_raise(TypeError)
        return f"{path} = {text}", new

    def update(self, step, old, new):
        return new

    def update_field(self, step, old, new):
        """Like `update`, for a field of the object itself."""
        return self.update(step, old, new)

    def is_blank(self, state):
        """A map may or may not show the key of such an element."""
        return self.view(state) == self.view(self.empty)


class Single(Field):
    """One value, with the rules that its class declares."""

    is_value = True

    def __init__(self, of):
        self.of, self.hint, self.empty, self.view = of, of.hint, of.empty, of.view
        self.can_be_tested = of.can_be_tested
        self.allows = lambda _: True

    def give(self, step):
        text, value = self.of.give(step)
        if value is not None and not self.allows(value):
            step.must_raise(dunlin.BadValue)
        return text, value

    def assign(self, step, path, state):
        text, new = self.give(step)
        if self.is_unique and not step.is_transactional:
            step.must_raise(dunlin.BadCall)
        return f"{path} = {text}", new

    def change(self, step, path, state):
        inside = list(changes_inside(state, "x"))
        if inside and step.one_in(2):
            statement = step.pick(inside)
            step.may_raise()
            return path + statement.removeprefix("x"), changed_inside(state, statement)
        return self.assign(step, path, state)

    def is_blank(self, state):
        return False

    @property
    def scalar(self):
        return self.of.of if isinstance(self.of, Optional) else self.of


class Flag(Field):
    hint, empty, view = "dunlin.Flag", False, bool

    def give(self, step):
        value = not step.one_in(3)
        return repr(value), value

    def assign(self, step, path, state):
        text, value = self.give(step)
        return f"{path} = {text}", value

    change = assign


class Extreme(Field):
    """A Maximum or a Minimum. Its values lie beyond 0, so the model need not know whether it was written."""

    empty, view = 0, int

    def __init__(self, sign):
        self.sign = sign
        self.hint = "dunlin.Maximum[int]" if sign > 0 else "dunlin.Minimum[int]"

    def give(self, step):
        value = self.sign * step.pick([1, 2, 2**62])
        return repr(value), value

    def assign(self, step, path, state):
        text, value = self.give(step)
        return f"{path} = {text}", self.update_field(step, state, value)

    change = assign

    def update_field(self, step, old, new):
        return max(old, new, key=abs)


class Counter(Field):
    hint, empty, view = "dunlin.Counter", 0, int

    def give(self, step):
        if step.makes_mistake():
            step.must_raise(dunlin.BadValue)
            return step.pick(INT.bad), 0
        value = step.pick([7, -2, 0])
        return repr(value), value

    def change(self, step, path, state):
        amount = step.pick([1, 5])
        return step.pick([(f"{path} += {amount}", state + amount), (f"{path} -= {amount}", state - amount)])

    def update(self, step, old, new):
        if new != old and not step.is_transactional:
            (step.must_raise if new else step.may_raise)(TypeError)
        return new


class Text(Field):
    hint, empty, view = "dunlin.Text", "", str
    has_text = True
    give = staticmethod(STR.give)

    def assign(self, step, path, state):
        text, new = self.give(step)
        return f"{path} = {text}", new

    def change(self, step, path, state):
        at, word = step.pick(range(len(state) + 1)), step.pick(["x", "é🐦"])
        count = step.pick(range(len(state) - at + 1))
        return step.pick([
            (f"{path} += {word!r}", state + word),
            (f"{path}.insert({at}, {word!r})", state[:at] + word + state[at:]),
            (f"{path}.delete({at}, {count})", state[:at] + state[at + count :]),
            (f"{path}.splice({at}, {count}, {word!r})", state[:at] + word + state[at + count :]),
        ])


def give_several(step, of):
    parts = [of.give(step) for _ in step.times(0, 3)]
    return step.several(text for text, _ in parts), [value for _, value in parts]


class Set(Field):
    empty = frozenset()

    def __init__(self, of):
        self.of, self.hint = of, f"dunlin.Set[{of.hint}]"
        self.can_be_tested = of.can_be_tested and not isinstance(of, Optional)

    def give(self, step):
        text, values = give_several(step, self.of)
        return text, frozenset(values)

    def change(self, step, path, state):
        if step.one_in(6):
            with step.plain_if(True):
                text, value = self.of.give(step)
            step.result = Flag(), value in state
            return f"r = {text} in {path}", state
        call = step.pick(["add", "update", "symmetric_difference_update", "discard", "intersection_update", "clear"])
        if call == "clear":
            return f"{path}.clear()", self.empty
        with step.plain_if(call in ("discard", "intersection_update")):
            text, argument = self.give(step) if call.endswith("update") else self.of.give(step)
        new = set(state)
        getattr(new, call)(argument)
        return f"{path}.{call}({text})", frozenset(new)

    def view(self, state):
        return set(map(self.of.view, state))


def change_element(step, of, path, state):
    """Outside of a transaction, the manual leaves open which elements may be replaced as a whole."""
    if not of.is_value and step.one_in(6) and not isinstance(of, Extreme):
        text, new = of.give(step)
        step.may_raise()
        return f"{path} = {text}", new
    return of.change(step, path, state)


class List(Field):
    def __init__(self, of):
        self.of, self.hint, self.empty = of, f"dunlin.List[{of.hint}]", []
        self.has_text = of.has_text

    def give(self, step):
        return give_several(step, self.of)

    def change(self, step, path, state):
        new = list(state)
        call = step.pick(["grow", "element", "element", "del", "move", "swap", "reverse", "clear"] if new else ["grow"])
        if call == "grow":
            return self._grow(step, path, state)
        at, other = step.pick(range(len(new))), step.pick(range(len(new)))
        if call == "element":
            statement, new[at] = change_element(step, self.of, f"{path}[{at}]", new[at])
            return statement, new
        if call == "del":
            step.result = (self.of, new[at]) if self.of.is_value else None
            del new[at]
            return f"r = {path}.pop({at})" if self.of.is_value else f"del {path}[{at}]", new
        if call == "move":
            new.insert(other, new.pop(at))
            return f"{path}.move({at}, {other})", new
        if call == "swap":
            step.may_raise()
            new[at], new[other] = new[other], new[at]
            return swap(path, at, other), new
        getattr(new, call)()
        return f"{path}.{call}()", new

    def _grow(self, step, path, state):
        at = step.pick(range(len(state), -1, -1))
        if not self.of.is_value:
            return f"{path}.new({at})", [*state[:at], begin(step, self.of), *state[at:]]
        if step.one_in(2):
            text, values = self.give(step)
            return step.pick([f"{path}.extend({text})", f"{path} += {text}"]), state + values
        text, value = self.of.give(step)
        return f"{path}.insert({at}, {text})", [*state[:at], value, *state[at:]]

    def update(self, step, old, new):
        if new and self.view(new) != self.view(old) and not step.is_transactional:
            step.must_raise(TypeError)
        elif new and not self.of.is_value and not step.is_transactional:
            step.may_raise(TypeError)  # a Json or a model that is left out differs from a stored default
        return new

    def view(self, state):
        return list(map(self.of.view, state))


def swap(path, one, other):
    return f"{path}[{one}], {path}[{other}] = {path}[{other}], {path}[{one}]"


def begin(step, of, written=()):
    """The state of an element or an object that a write begins, instead of a dict or `create`."""
    if not isinstance(of, Record):
        return of.empty
    if of.needs_values:
        step.may_raise()
    if of.lacks(written):
        step.must_raise()
    return of.initial


class Map(Field):
    def __init__(self, key, of):
        self.key, self.of, self.empty = key, of, {}
        self.hint = f"dunlin.Map[{key.hint}, {of.hint}]"
        self.has_text = of.has_text

    def give(self, step):
        texts, state = [], {}
        for _ in step.times(0, 2):
            with step.plain_if(bool(state)):  # an unusual key may equal an earlier one in Python
                key_text, key = self.key.give(step)
            if key not in state:
                text, state[key] = self.of.give(step)
                texts.append(f"{key_text}: {text}")
        return f"{{{', '.join(texts)}}}", state

    def change(self, step, path, state):
        if step.one_in(10):
            return f"{path}.clear()", {}
        if self.of.is_value and step.one_in(5):
            text, more = self.give(step)
            return step.pick([f"{path}.update({text})", f"{path}.update(iter({text}.items()))"]), state | more
        call = step.pick(["element", "element", "element", "pop", "get"])
        with step.plain_if(call != "element" or not self.of.is_value):
            text, key = self.key.give(step)
        if call != "element":
            if key in state and not self.of.is_blank(state[key]):
                step.result = self.of, state[key]
            return f"r = {path}.{call}({text}, None)", {one: state[one] for one in state if one != key or call == "get"}
        path = f"{path}[{text}]"
        if self.of.is_value and (key not in state or step.errors):
            statement, new = self.of.assign(step, path, None)
        elif key not in state and isinstance(self.of, Record) and self.of.needs_values:
            statement, new = self.of.first_write(step, path)
        else:
            statement, new = change_element(step, self.of, path, state.get(key, self.of.empty))
        return statement, state | {key: new}

    def update(self, step, old, new):
        for key in old.keys() - new.keys():
            self.of.update(step, old[key], self.of.empty)
        return {key: self.of.update(step, old.get(key, self.of.empty), part) for key, part in new.items()}

    def view(self, state):
        return {self.key.view(key): self.of.view(part) for key, part in state.items() if not self.of.is_blank(part)}


class Tree(Field):
    def __init__(self, of):
        self.of, self.hint, self.empty = of, f"dunlin.Tree[{of.hint}]", []
        self.has_text = of.has_text

    def give(self, step):
        texts, items = [], []
        for key in "pq"[: len(step.times(0, 2))]:
            parent = step.pick([None, *(item["key"] for item in items)])
            text, value = self.of.give(step)
            texts.append(f"{{'key': {key!r}, 'parent': {parent!r}, 'value': {text}}}")
            items.append({"key": key, "parent": parent, "value": value})
        return f"[{', '.join(texts)}]", items

    def change(self, step, path, state):
        items = {item["key"]: item for item in state}
        key, parent = step.pick("pqr"), step.pick([None, *items])
        if key not in items:
            if self.of.is_value or not step.one_in(4):
                text, value = self.of.give(step)
                statement = f"{path}.add({key!r}, {text}, parent={parent!r})"
            else:
                statement, value = f"{path}.add({key!r}, parent={parent!r})", begin(step, self.of)
            return statement, walk([*state, {"key": key, "parent": parent, "value": value}])
        others = [item for item in state if item["key"] != key]
        call = step.pick(["element", "element", "move", "del"])
        if call == "del":
            return f"del {path}[{key!r}]", walk(others)
        if call == "move":
            moved = walk([*others, items[key] | {"parent": parent}])
            if len(moved) < len(state):  # a ring
                step.must_raise(ValueError)
            return f"{path}.move({key!r}, {parent!r})", moved
        statement, value = change_element(step, self.of, f"{path}[{key!r}]", items[key]["value"])
        return statement, [item | {"value": value} if item["key"] == key else item for item in state]

    def update(self, step, old, new):
        before = {item["key"]: item["value"] for item in old}
        if self.view(old) != self.view(new) and not step.is_transactional:
            step.may_raise(TypeError)  # the order of its items is a list
        return [
            item | {"value": self.of.update(step, before.get(item["key"], self.of.empty), item["value"])}
            for item in new
        ]

    def view(self, state):
        if isinstance(state, dunlin.Tree):
            return [(key, parent, self.of.view(state[key])) for key, parent in state.walk()]
        return [(item["key"], item["parent"], self.of.view(item["value"])) for item in state]


def walk(items, parent=None):
    """The items that can be reached from `parent`, each before those below it."""
    return [one for item in items if item["parent"] == parent for one in (item, *walk(items, item["key"]))]


class Record(Field):
    """A subclass of dunlin.Object, for whole objects or for elements."""

    def __init__(self, name, fields):
        self.hint, self.fields = name, fields
        self.empty = {name: one.empty for name, one in fields.items()}
        self.initial = self.empty | {name: one.factory[0] for name, one in fields.items() if one.factory}
        self.has_text = any(one.has_text for one in fields.values())
        self.needs_values = any(one.is_required or one.factory for one in fields.values())

    def lacks(self, given):
        return any(one.is_required and name not in given for name, one in self.fields.items())

    def give_fields(self, step):
        """Returns the source text of some fields by their names, and the state of a new object with these."""
        names = [name for name, one in self.fields.items() if one.is_required or not step.one_in(3)]
        if self.lacks(()) and step.makes_mistake():
            names.remove(missing := step.pick(name for name in names if self.fields[name].is_required))
            field = self.fields[missing]
            has_default = field.is_unique and field.empty and "required" not in field.declaration  # its first choice
            (step.may_raise if has_default else step.must_raise)(dunlin.BadValue, *[dunlin.BadCall] * field.is_unique)
        given = {name: self.fields[name].give(step) for name in names}
        state = self.initial | {name: value for name, (_, value) in given.items()}
        return {name: text for name, (text, _) in given.items()}, state

    def give(self, step):
        texts, state = self.give_fields(step)
        return f"dict({keywords(texts)})", state

    def first_write(self, step, path):
        name = step.pick(name for name, one in self.fields.items() if one.is_value)
        statement, value = self.fields[name].assign(step, f"{path}.{name}", None)
        return statement, begin(step, self, [name]) | {name: value}

    def change(self, step, path, state):
        name = step.pick(self.fields)
        field, path = self.fields[name], f"{path}.{name}"
        if step.one_in(10) and self.can_lose(name):
            return f"del {path}", state | {name: field.empty}
        statement, new = (field.assign if step.one_in(6) else field.change)(step, path, state[name])
        return statement, state | {name: new}

    def can_lose(self, name):
        """Without a value in such a field, the model could not tell whether the element still exists."""
        field = self.fields[name]
        return not (field.is_required or field.factory or field.is_unique)

    def update(self, step, old, new):
        return {name: one.update(step, old[name], new[name]) for name, one in self.fields.items()}

    def view(self, state):
        read = state.__getitem__ if isinstance(state, dict) else lambda name: getattr(state, name)
        return {name: one.view(read(name)) for name, one in self.fields.items()}


def keywords(texts):
    return ", ".join(f"{name}={text}" for name, text in texts.items())
