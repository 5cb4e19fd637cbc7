"""A worker for test_pydantic_ai.py, whose agent uses the real client of a provider."""

import os
import urllib.request

from pydantic_ai import Agent

import troupe
from troupe.pydantic_ai import TroupeDurability


def pay(name: str) -> str:
    url = f"{os.environ['OPENAI_BASE_URL']}/{name}/{troupe.attempt().key}"
    with urllib.request.urlopen(url) as response:
        return response.read().decode()


app = troupe.App("agents")
agent = Agent("openai-chat:mock", name="a", tools=[pay], capabilities=[TroupeDurability()],
              defer_model_check=True)


@app.workflow
async def ask(w: troupe.Workflow, is_attached: bool = True) -> str:
    return (await (agent if is_attached else Agent("openai-chat:mock")).run("go")).output


if __name__ == "__main__":
    app.run()
