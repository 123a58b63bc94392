"""An application for uvicorn, with a handler that crashes."""

from fastapi import FastAPI

app = FastAPI()


@app.get("/")
async def home():
    return "open"


@app.post("/pay")
async def pay():
    raise ValueError("no card")
