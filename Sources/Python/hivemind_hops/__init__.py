# SPDX-License-Identifier: Apache-2.0
"""The Python client of hops, for a local store, a server or a store on a Hivemind cluster.

import hivemind_hops

fs = hivemind_hops.login().get_feature_store()
"""

from .deployments import Deployment, ModelServing
from .errors import HopsError, HopsWarning
from .groups import FeatureGroup, Query
from .models import Model, ModelRegistry
from .project import FeatureStore, Project, login
from .views import FeatureView, TrainingDataset

__all__ = [
    "Deployment",
    "FeatureGroup",
    "FeatureStore",
    "FeatureView",
    "HopsError",
    "HopsWarning",
    "Model",
    "ModelRegistry",
    "ModelServing",
    "Project",
    "Query",
    "TrainingDataset",
    "login",
]
