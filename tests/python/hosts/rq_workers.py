"""The workers of RQ, without their thread for remote commands. It sometimes delays their end by a minute."""

import os
import signal

import rq


class Forking(rq.Worker):
    def subscribe(self):
        pass


class Simple(rq.SimpleWorker):
    def subscribe(self):
        pass


class Dying(Forking):
    def perform_job(self, *arguments):
        super().perform_job(*arguments)
        os.kill(os.getpid(), signal.SIGKILL)
