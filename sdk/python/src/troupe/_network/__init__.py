"""HTTP requests to the nodes, with their credentials. Clients and workers share it."""
