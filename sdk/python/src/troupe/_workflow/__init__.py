"""What a workflow's function uses, in `context` and `steps`, and the engines that run it."""
