"""Draws a query, and selects its objects in the model."""

import operator

from . import values

COMPARISONS = {"gte": operator.ge, "gt": operator.gt, "lte": operator.le, "lt": operator.lt}


def draw_query(step, cls, objects, keys):
    """Returns its source text, and the keys that it selects. `objects` has the states of one class in one space."""
    text = f"{step.space}.all({cls.hint})"
    if step.one_in(4):
        return text, list(objects)
    name = step.pick([*(name for name, one in cls.fields.items() if one.can_be_tested), "pk"])
    if name == "pk":
        condition, selected = _by_keys(step, cls, objects, keys)
    else:
        condition, test = _by_field(step, cls, name, objects)
        selected = [key for key, state in objects.items() if test(state[name])]
        text += "" if cls.fields[name].is_indexed else ".scan()"
    if step.one_in(4):
        return f"{text}.exclude({condition})", [key for key in objects if key not in selected]
    return f"{text}.where({step.pick(['{}', 'dunlin.Q({})']).format(condition)})", selected


def _by_keys(step, cls, objects, keys):
    if step.makes_mistake():
        step.must_raise()
        wrong = [f"{step.space}.all(Pet)", f"[{step.stand_in(step.space, 'Pet', keys[0])}]"]
        return f"pk__in={step.pick(wrong)}", []
    if step.one_in(3):
        return f"pk__in={step.space}.all({cls.hint})", list(objects)
    chosen = step.some(keys)
    texts = [draw_key(step, cls, key, objects) for key in chosen]
    return f"pk__in={step.several(texts)}", [key for key in objects if key in chosen]


def draw_key(step, cls, key, objects):
    """Some form of this key."""
    if key in objects and step.varies():
        text = step.stand_in(step.space, cls.hint, key)
        if "dunlin.ref" not in step.setup[-1]:
            step.may_raise()
        return text
    return values.spelling_of(step, key)


def _by_field(step, cls, name, objects):
    field = cls.fields[name]
    of = field.of
    if isinstance(of, values.Reference) and step.one_in(2):
        return _by_targets(step, name, field)
    if field.is_value and objects and step.one_in(2):  # a value that was read finds its object
        key = step.pick(objects)
        text, value = step.named(f"{step.space}.get({cls.hint}, {key!r}).{name}"), objects[key][name]
    else:
        with step.without_mistakes():
            text, value = of.give(step)
    if not field.is_value:
        return f"{name}={text}", lambda state: value in state
    rank = of.rank if of.has_order else of.view
    if of.has_order and value is not None and step.one_in(2):
        lookup = step.pick(COMPARISONS)
        holds = COMPARISONS[lookup]
        return f"{name}__{lookup}={text}", lambda state: state is not None and holds(rank(state), rank(value))
    condition = f"{name}__in={step.several([text])}" if value is not None and step.one_in(3) else f"{name}={text}"
    return condition, lambda state: rank(state) == rank(value)


def _by_targets(step, name, field):
    """A condition on a reference. An object of another space is not the target of any."""
    users, condition = field.of.keys, f"{name}__in={step.space}.all(User)"
    if step.one_in(2):
        space, cls = step.pick([(step.space, "Pet"), (step.other_space(), "User")])
        (step.must_raise if cls == "Pet" else step.may_raise)()
        wrong = [f"{name}__in={space}.all({cls})", f"{name}={step.stand_in(space, cls, users[0])}"]
        users, condition = [], step.pick(wrong)
    return condition, lambda state: any(key in users for key in ([state] if field.is_value else state))


def in_order(objects, keys, field, name, *, descending):
    """Ties are ordered by the text of the key."""
    return sorted(keys, key=lambda key: (field.of.rank(objects[key][name]), str(key)), reverse=descending)


def all_pages(query, size):
    """The keys of all rows. It gives up if there are more pages than objects can be."""
    page = query.limit(size).page()
    keys = [row.key for row in page.rows]
    while page.has_more and len(keys) < 100:
        page = query.after(page.rows[-1]).limit(size).page()
        keys += [row.key for row in page.rows]
    return keys
