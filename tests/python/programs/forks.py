"""Logs before, in and after a child process, and never flushes."""

import logging
import multiprocessing
import os
import sys

import sekali

method, topic = sys.argv[1:]
logging.getLogger().addHandler(sekali.LogHandler(topic=topic))
logging.getLogger().setLevel(logging.DEBUG)

if __name__ == "__main__":
    logging.info("before")
    if method != "os.fork":
        child = multiprocessing.get_context(method).Process(target=logging.info, args=("child",))
        child.start()
        child.join()
    elif os.fork() == 0:
        logging.info("child")
        sys.exit()
    else:
        os.wait()
    logging.info("after")
