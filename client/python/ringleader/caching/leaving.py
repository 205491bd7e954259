    for name in list(agents):
        with contextlib.suppress(OSError):
            Connection(name).leave(end)
