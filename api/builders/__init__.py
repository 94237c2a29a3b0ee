"""Builders of Kubernetes objects, for notebooks and tests.

    cluster(
        node("a", zone="z1", cpu="2"),
        pod("v").req(cpu="2").priority(0).on("a"),
        pod("p").req(cpu="1").priority(10).label(app="web").spread("zone", max_skew=1),
        budget("keep", allowed=0, app="web"),
    )

Builders are immutable: each method returns a copy, so a partial pod can be reused. `zone`, `region` and
`hostname` abbreviate the well-known labels; other keys are used as written.
"""
