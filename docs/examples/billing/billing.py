"""Makes one invoice for each payment, and a reminder that is due three days later."""

import logging
from datetime import timedelta

import sekali

VAT_PERCENT = {"DE": 19, "NL": 21}


def bill(message: sekali.Message) -> list[sekali.Event]:
    payment = message.payload["data"]["object"]
    vat = payment["amount"] * VAT_PERCENT[payment["country"]] // 100
    mail = {"to": payment["email"], "amount": payment["amount"], "vat": vat}
    return [
        sekali.Event("mails.invoice", mail),
        sekali.Event("mails.reminder", mail, delay_sec=timedelta(days=3)),
    ]


if __name__ == "__main__":
    logging.basicConfig(handlers=[sekali.LogHandler(topic="logs.billing")])
    with sekali.Sekali() as client:
        client.work("payments.**", bill, group="billing", max_deliveries=2, max_seconds=30)
