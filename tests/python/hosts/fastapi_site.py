"""A site that takes an atomic for a database session."""

from counting import add, node
from fastapi import Depends, FastAPI


def around():
    with node.atomic():
        yield


def before():
    with node.atomic():
        add()
    yield


app = FastAPI(lifespan=node.lifespan)
app.get("/add")(add)
app.get("/around", dependencies=[Depends(around)])(add)
app.get("/before", dependencies=[Depends(before)])(add)
