from django.db import models


class Order(models.Model):
    id = models.CharField(primary_key=True, max_length=64)
    amount = models.PositiveBigIntegerField()


class Outbox(models.Model):
    id = models.CharField(primary_key=True, max_length=64)
    payload = models.JSONField()
    refusal = models.TextField(null=True)


class Booking(models.Model):
    key = models.CharField(primary_key=True, max_length=32)
    amount = models.PositiveBigIntegerField()
