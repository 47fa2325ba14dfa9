"""What scripts/test.sh runs. CONTRIBUTING.md describes the tiers."""
