# A service that logs each of so many texts twice through a handler for Loki, which gets nothing but a URL.

import logging
import sys

name, host, count = sys.argv[1:]
url = host + "/loki/api/v1/push"

if name == "python-logging-loki":
    from logging_loki import LokiHandler

    handler = LokiHandler(url=url)
else:
    from loki_logger_handler.loki_logger_handler import LokiLoggerHandler

    handler = LokiLoggerHandler(url=url, labels={})

logger = logging.getLogger("service")
logger.addHandler(handler)
for number in range(int(count)):
    logger.warning("line %d", number // 2)
