"""Tasks for Celery, with the Redis of the test."""

from pathlib import Path

import celery
import counting

redis = f"redis+socket://{Path('redis').absolute()}"
app = celery.Celery(broker=redis)


@app.task(name="add")
def add():
    counting.add()
    with Path("done").open("a") as done:
        done.write(".")
