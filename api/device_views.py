"""The views of devices, for users' schedulers and plugins."""

from ..planners.policies.device_views import (
    DeviceRequestView,
    DeviceView,
    device_requests,
    devices,
    devices_after,
)

__all__ = ["DeviceRequestView", "DeviceView", "device_requests", "devices", "devices_after"]
