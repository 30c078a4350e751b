"""Passwords and tokens."""

import hashlib
import hmac
import os
import secrets

# Set it in production. Whoever knows it can sign in as any user.
SECRET = os.environ.get("CONDUIT_SECRET", "only for trying it out").encode()
ROUNDS = int(os.environ.get("CONDUIT_ROUNDS", "600000"))


def hash_of(password: str, salt: str = "") -> str:
    salt = salt or secrets.token_hex(16)
    return f"{salt}.{hashlib.pbkdf2_hmac('sha256', password.encode(), salt.encode(), ROUNDS).hex()}"


def is_password(password: str, stored: str) -> bool:
    return hmac.compare_digest(stored, hash_of(password, stored.partition(".")[0]))


def token_for(user: str) -> str:
    return f"{user}.{hmac.digest(SECRET, user.encode(), 'sha256').hex()}"


def user_in(token: str) -> str | None:
    user = token.partition(".")[0]
    return user if hmac.compare_digest(token.encode(), token_for(user).encode()) else None
