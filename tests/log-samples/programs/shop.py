"""Logs in the default format, or in the one that is given, and crashes."""

import logging
import sys
from time import sleep

logging.basicConfig(
    level=logging.INFO, format=sys.argv[1] if sys.argv[1:] else logging.BASIC_FORMAT
)
log = logging.getLogger("shop")


def charge():
    try:
        return {}["card"]
    except KeyError as error:
        raise ValueError("no card") from error


log.info("shop opens")
sleep(3)
log.warning("stock is low")
sleep(3)
try:
    charge()
except ValueError:
    log.exception("card declined")
sleep(3)
log.info("last order")
try:
    int("seven")
except ValueError:
    charge()
