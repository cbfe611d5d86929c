using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>One case of rot under an open store.</summary>
internal sealed class RunningRot : IDisposable
{
    private readonly Random _random;
    private readonly TempFolder _folder;
    private readonly RocksStore _store;
    private readonly MemoryStore _model;
    private readonly string _what;
    private readonly HashSet<Key> _uncertain = [];

    public RunningRot(TempFolder whole, MemoryStore model, Random random, string name)
    {
        (_random, _folder) = (random, whole.Copy());
        _store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        _model = model.Copy();
        if (random.Next(2) == 0) Commit(); // rows that only the log and memory have
        _what = $"{name}: {Damage.Any(random, _folder)}";
    }

    /// <returns>When the damage was met, and what the next start found.</returns>
    public string Run()
    {
        var met = "not met";
        try
        {
            Use();
        }
        catch (StoreException e)
        {
            Assert.True(e.IsDamage == (_store.Loss is not null), $"{_what}: {e.Message}, loss {_store.Loss}");
            met = e.IsDamage ? "met" : "failed";
        }
        var isLost = _store.Loss is not null;
        _store.Dispose();
        var found = Reopen();
        Assert.False(isLost && found == "whole", $"{_what}: the damage was met and forgotten");
        return $"{met}, then {found}";
    }

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    private void Use()
    {
        for (var turn = _random.Next(1, 8); turn > 0; turn--)
        {
            switch (_random.Next(5))
            {
                case 0:
                    AssertRows(_store);
                    break;
                case 1:
                    Assert.True(_model.Scan("", null, 100).SequenceEqual(_store.Scan("", null, 100)), $"{_what}: keys");
                    Assert.True(
                        _model.Changes(0, 100).SequenceEqual(_store.Changes(0, 100)), $"{_what}: changes");
                    break;
                case 2 or 3:
                    Commit();
                    if (_random.Next(2) == 0) _store.Flush();
                    break;
                default:
                    using (var scrub = _store.BeginScrub())
                        while (scrub.Step(out _)) Assert.InRange(scrub.Progress, 0, 1);
                    break;
            }
        }
    }

    private void Commit()
    {
        var batch = Operations.RandomBatch(_random, _model.LastChange + 1000);
        _uncertain.UnionWith(batch.Rows.Keys);
        _store.Commit(batch);
        _uncertain.ExceptWith(batch.Rows.Keys);
        _model.Commit(batch);
    }

    private string Reopen()
    {
        try
        {
            using var again = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
            if (again.Loss is not null) return "lost";
            AssertRows(again);
            if (_uncertain.Count == 0) Assert.True(_model.LastChange == again.LastChange, $"{_what}: last change");
            return "whole";
        }
        catch (StoreException e) when (e.IsDamage)
        {
            return "refused";
        }
    }

    /// <summary>A commit that failed may be there or not.</summary>
    private void AssertRows(RocksStore store)
    {
        for (var i = 0; i < Operations.KeyCount; i++)
            if (!_uncertain.Contains(Samples.Key(i)))
                Assert.True(_model.Read(Samples.Key(i)) == store.Read(Samples.Key(i)), $"{_what}: {Samples.Key(i)}");
    }
}
