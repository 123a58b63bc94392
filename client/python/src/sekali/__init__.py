"""The Python client of sekali: events, workers, locks and logs."""

from ._async import AsyncSekali as AsyncSekali
from ._errors import AccessDenied as AccessDenied
from ._errors import InvalidRequest as InvalidRequest
from ._errors import LeaseLost as LeaseLost
from ._errors import Locked as Locked
from ._errors import OutcomeUnknown as OutcomeUnknown
from ._errors import PositionError as PositionError
from ._errors import ResultError as ResultError
from ._errors import SekaliError as SekaliError
from ._errors import ShardError as ShardError
from ._errors import Unavailable as Unavailable
from ._lease import Lease as Lease
from ._lease import Lock as Lock
from ._log_handler import LogHandler as LogHandler
from ._models import Event as Event
from ._models import Message as Message
from ._models import Published as Published
from ._models import StoredEvent as StoredEvent
from ._sync import Sekali as Sekali
