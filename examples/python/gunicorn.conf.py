"""Starts the node of each worker at once, so that none is missing until its first request."""


def post_worker_init(worker: object) -> None:
    from carts import node

    node.start()
