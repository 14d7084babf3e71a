namespace AkkaKv.Node;

/// <summary>A small set of credential digests that forgets the least recently used one. Not thread-safe.</summary>
internal sealed class RecentDigests(int limit)
{
    /// <summary>The most recently used digest is last.</summary>
    private readonly List<UInt128> _digests = [];

    /// <summary>True if the set contains the digest, which then counts as used.</summary>
    public bool Touch(UInt128 digest)
    {
        if (!_digests.Remove(digest)) return false;
        _digests.Add(digest);
        return true;
    }

    public void Add(UInt128 digest)
    {
        if (Touch(digest)) return;
        if (_digests.Count == limit) _digests.RemoveAt(0);
        _digests.Add(digest);
    }
}
