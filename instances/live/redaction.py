"""Remove credentials from the messages of a server or kubectl."""

import re
from typing import Final

# Skips phrases such as "invalid bearer token": a match needs a capitalised scheme or a long token.
_CREDENTIALS: Final = re.compile(r"\b(?:(Bearer|Basic)\s+\S+|((?i:bearer|basic))[\s:=]+\S{20,})")


def redacted(text: str) -> str:
    """Return the text without any token after `Bearer` or `Basic`, as in an Authorization header."""
    return _CREDENTIALS.sub(lambda match: f"{match[1] or match[2]} …", text)
