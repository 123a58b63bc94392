# A service that logs so many lines through OpenTelemetry's SDK for Python. Only the environment says where to.

import logging
import sys

from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.sdk._logs import LoggerProvider, LoggingHandler
from opentelemetry.sdk._logs.export import BatchLogRecordProcessor

provider = LoggerProvider()
provider.add_log_record_processor(BatchLogRecordProcessor(OTLPLogExporter()))
logger = logging.getLogger("service")
logger.addHandler(LoggingHandler(logger_provider=provider))

for number in range(int(sys.argv[1])):
    logger.warning("line %d", number // 2)
    # The SDK's queue holds 2,048 records, and drops what comes beyond.
    if number % 500 == 499:
        provider.force_flush()
provider.shutdown()
