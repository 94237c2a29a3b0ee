"""Random choices shared by the generators of all families."""


class Choices:
    """A source of random choices, and the optional features that one round uses.

    `probabilities` maps each feature to the probability that a round uses it.
    """

    def __init__(self, rng, probabilities):
        self.rng = rng
        self.features = {
            feature for feature, probability in probabilities.items() if self.chance(probability)
        }

    def uses(self, feature):
        return feature in self.features

    def chance(self, probability):
        return self.rng.random() < probability

    def pick(self, *choices):
        return self.rng.choice(choices)
