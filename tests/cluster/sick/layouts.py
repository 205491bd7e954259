"""Puts several servers into one network namespace, so that a fault hits a whole machine or zone."""

from collections.abc import Iterable

from network import Network

NODES_BY_LAYOUT = {"hosts": 3, "machines": 3, "zones": 6}
SITES = 3


class SiteNetwork(Network):
    """A server's name stands for its site. Site 0 has no gateway, and a node that joins later has its own site."""

    def __init__(self, layout: str) -> None:
        super().__init__()
        self.layout = layout

    def site_of(self, name: str) -> str:
        role, _, number = name.partition("-")
        if self.layout == "hosts" or not number or int(number) >= NODES_BY_LAYOUT[self.layout]:
            return name
        return f"site-{(int(number) + (role == 'gateway')) % SITES}"

    def beside(self, name: str, names: Iterable[str]) -> list[str]:
        """Returns those of the names that share a site with `name`."""
        return [other for other in names if self.site_of(other) == self.site_of(name)]

    def add(self, name: str) -> str:
        site = self.site_of(name)
        self.addresses[name] = super().add(site)
        self.links[name] = self.links[site]
        return str(self.addresses[name])

    def enter(self, name: str) -> list[str]:
        return list(super().enter(self.site_of(name)))

    def cut(self, name: str, others: Iterable[str], is_large_only: bool = False) -> None:
        super().cut(self.site_of(name), map(self.site_of, others), is_large_only)
