"""The package's exception."""


class PralineError(Exception):
    """The node cannot start, or has refused what the provider asked of it."""

    __module__ = "praline_node"
