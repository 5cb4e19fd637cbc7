"""What an app declares: actor types, workflows and tables, and the context of a handler."""
