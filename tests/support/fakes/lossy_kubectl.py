"""A kubectl whose writes take effect but seem to fail, as if the API server went down before it responded."""

from shlex import quote


def lossy_kubectl(folder):
    """Return a value for KUBECTL that loses the response to the first attempt of each write."""
    script = folder / "lossy.sh"
    script.write_text(f"""
        case "$*" in get*|auth*|config*|*dryRun*) exec kubectl "$@" ;; esac
        mark={quote(str(folder))}/lost-$(echo "$*" | cksum | tr -dc 0-9)
        if [ -f "$mark" ]; then rm "$mark"; exec kubectl "$@"; fi
        touch "$mark"
        kubectl "$@" >/dev/null 2>&1
        echo 'error: unexpected EOF' >&2
        exit 1
    """)
    return f"sh {script}"
