"""No Python program can crash the process. Each of these runs in a process of its own."""

from conftest import run_script


def test_the_end_of_the_interpreter_saves_while_threads_still_work():
    for run in (1, 2):
        printed = run_script("""
            import threading, time
            node = dunlin.Node(data="state")
            page, busy = node.open(Page, "home"), node.open(Page, "busy")
            def work(step):
                try:
                    while True:
                        step()
                except dunlin.Error:
                    pass
            def add():
                busy.visits += 1
            def atomic():
                with node.atomic():
                    add()
                    time.sleep(0.001)
                time.sleep(0.001)
            for step in (add, atomic, node.watch(Page).next, lambda: node.receipt().saved()):
                threading.Thread(target=work, args=[step], daemon=True).start()
            time.sleep(0.1)
            page.visits += 1
            print(page.visits)
            left_open = node.atomic().__enter__()
            page.visits += 100
        """)
        assert printed == str(run)


def test_a_forked_child_gets_errors_from_started_nodes_and_can_start_its_own():
    printed = run_script("""
        import gc, os, sys
        started, later = dunlin.Node(data="state"), dunlin.Node(data="state")
        page, watch = started.open(Page, "home"), started.watch(Page)
        page.visits += 1
        if os.fork() == 0:
            for call in (lambda: page.visits, lambda: started.open(Page, "a"), watch.next, started.stop):
                try:
                    call()
                except dunlin.BadCall as failure:
                    print(failure.code)
            del page, watch, started
            gc.collect()
            later.open(Page, "home").visits += 10
            sys.exit()
        print(os.wait()[1])
        while page.visits != 11:
            watch.next(30)
    """)
    assert printed.split() == ["forked"] * 4 + ["0"]


def test_modules_can_be_loaded_again():
    printed = run_script("""
        import importlib, sys
        node = dunlin.Node()
        node.open(Page, "home").visits += 1
        class Page(dunlin.Object):
            visits: dunlin.Counter
        print(node.open(Page, "home").visits)
        class Page(dunlin.Object):
            visits: str
        try:
            node.open(Page, "home")
        except dunlin.Error as failure:
            print("Page" in str(failure))
        importlib.reload(dunlin._native)
        for name in [name for name in sys.modules if name.startswith("dunlin")]:
            del sys.modules[name]
        import dunlin
        class Page(dunlin.Object):
            visits: dunlin.Counter
        page = dunlin.Node().open(Page, "home")
        page.visits += 2
        print(page.visits)
    """)
    assert printed.split() == ["1", "True", "2"]


def test_a_child_of_multiprocessing_saves_at_its_end():
    printed = run_script("""
        import multiprocessing
        def add():
            dunlin.Node(data="state", save_delay=10).open(Page, "home").visits += 1
        child = multiprocessing.get_context("fork").Process(target=add)
        child.start()
        child.join()
        print(dunlin.Node(data="state").open(Page, "home").visits)
    """)
    assert printed == "1"


def test_jobs_that_exit_or_hang_stop_neither_others_nor_the_end():
    printed = run_script("""
        import logging, sys, threading
        logging.disable()
        node, has_run, hangs = dunlin.Node(), threading.Event(), threading.Event()
        @node.queue("a").work(pauses=(0.001, 0.001))
        async def leave(job):
            has_run.set() if job.attempt == 2 else sys.exit()
        @node.every("b", 1)
        def hang():
            hangs.set()
            threading.Event().wait()
        node.start()
        node.queue("a").push("")
        print(has_run.wait(60) and hangs.wait(60))
    """)
    assert printed == "True"


def test_an_atomic_that_waits_for_another_thread_does_not_hang():
    printed = run_script("""
        from concurrent.futures import ThreadPoolExecutor
        node = dunlin.Node()
        page = node.open(Page, "home")
        with ThreadPoolExecutor() as pool, node.atomic():
            page.visits += 1
            print(type(pool.submit(lambda: page.visits).exception()).__name__, page.visits)
    """)
    assert printed == "TimedOut 1"


def test_a_signal_ends_a_wait():
    printed = run_script("""
        import signal
        node = dunlin.Node()
        watch = node.watch(Page)
        signal.signal(signal.SIGALRM, signal.default_int_handler)
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        try:
            watch.next()
        except KeyboardInterrupt:
            node.open(Page, "home").visits += 1
        print(watch.next().key)
    """)
    assert printed == "home"


def test_any_call_of_the_native_module_with_any_arguments_only_raises():
    printed = run_script("""
        import itertools, logging, random
        from dunlin import _native, List, Map, Set
        logging.disable()
        class All(dunlin.Object):
            a: dunlin.Indexed[dunlin.Counter]
            b: Map[str, Page]
            c: List[int]
            d: List[Page]
            e: dunlin.Text
            f: Set[str]
            g: dunlin.Expiry
            h: bytes
        class Shelf(dunlin.Object):
            a: dunlin.BoundedCounter
        chance, tried = random.Random(1), set()
        plain = [None, True, 0, 1, -1, 2**63 - 1, -2**63, 0.0, -1.0, 1e300, float("nan"), "", "a", "i", "v", "dunlin",
                 "\\ud800", b"", b"\\xff" * 9, (), (1,), (0.0, 0.0), All._type, Page._type, _native.Mailbox()]
        for round in range(3):
            node = dunlin.Node()
            whole = node.open(All, "a")._field
            things = [node._life.node, node._now(), whole, node.open(Shelf, "a")._field.member("a"),
                      node.sharded("s", shards=2)._part.now(), node.queue("q")._part.now(), node.receipt()._native,
                      node._now().query(All._type), *map(whole.member, "abcdefgh"),
                      _native.Field.__new__(_native.Field)]
            if round % 3 == 1:
                things.append(_native.Atomic(node._now()))
            if round % 3 == 2:
                node.stop()
            for thing in itertools.islice(things, 40):
                for name in [name for name in dir(thing) if name[0] != "_" and name not in ("stop", "commit")]:
                    for _ in range(150):
                        try:
                            made = getattr(thing, name)(*chance.choices(plain, k=chance.randrange(4)))
                        except Exception:
                            continue
                        tried.add((type(thing), name))
                        if type(made).__module__ == _native.__name__ and chance.random() < 0.05:
                            things.insert(chance.randrange(len(things)), made)
            _native.undo_atomic()
            node.stop()
        for wrong in (object.__new__(Page), Page._of(whole), Page._of(None)):
            try:
                wrong.visits += 1
            except (AttributeError, TypeError, dunlin.BadCall):
                print("refused")
        print(len(tried) > 50)
    """)
    assert printed.split() == ["refused"] * 3 + ["True"]
