"""An application with each usual kind of field, for test_databases.py."""

import uuid

from django.db import models


class Squad(models.Model):
    id = models.UUIDField(primary_key=True, default=uuid.uuid4)
    name = models.CharField(max_length=40, unique=True)


class Skill(models.Model):
    slug = models.SlugField(primary_key=True)
    title = models.CharField(max_length=40)


class Athlete(models.Model):
    squad = models.ForeignKey(Squad, models.CASCADE)
    mentor = models.ForeignKey("self", models.SET_NULL, null=True)
    skills = models.ManyToManyField(Skill)
    follows = models.ManyToManyField("self", symmetrical=False, related_name="followers")
    email = models.EmailField(unique=True)
    nickname = models.CharField(max_length=20, null=True)
    story = models.TextField()
    level = models.IntegerField(choices=[(1, "junior"), (2, "senior")])
    side = models.CharField(max_length=5, choices=[("left", "Left"), ("right", "Right")])
    goals = models.PositiveIntegerField()
    big = models.BigIntegerField(null=True)
    weight = models.FloatField()
    fee = models.DecimalField(max_digits=15, decimal_places=5, null=True)
    active = models.BooleanField()
    agreed = models.BooleanField(null=True)
    born = models.DateField(null=True)
    joined = models.DateTimeField()
    wakes = models.TimeField()
    shift = models.DurationField(null=True)
    token = models.UUIDField()
    extra = models.JSONField(null=True)
    photo = models.BinaryField(null=True)
    address = models.GenericIPAddressField(null=True)
    file = models.FileField()


class Licence(models.Model):
    athlete = models.OneToOneField(Athlete, models.CASCADE, primary_key=True)
    url = models.URLField()
