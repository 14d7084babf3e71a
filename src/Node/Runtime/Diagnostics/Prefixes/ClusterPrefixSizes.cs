using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Estimates what is stored under a prefix. One owner samples each partition, and the members work in parallel.</summary>
internal sealed class ClusterPrefixSizes
{
    private const int ShownChildren = 100;

    /// <summary>A child with fewer sampled rows was probably hit by chance, and scaling would inflate it.</summary>
    private const int SignificantRows = 10;

    /// <summary>The second round asks other owners for the partitions of members that did not respond.</summary>
    private const int Rounds = 2;

    /// <summary>Each sample keeps a core busy.</summary>
    private const int ConcurrentSamples = 4;

    private static readonly TimeSpan SamplingTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly RouterHandle _router;
    private readonly MemberQueries _members;
    private readonly MemberQuery<PrefixQuestion, PrefixSample?> _sample;
    private int _running;

    public ClusterPrefixSizes(NodeContext node, NodeDisk disk, RouterHandle router, MemberQueries members)
    {
        _node = node;
        _disk = disk;
        _router = router;
        _members = members;
        _sample = members.Define<PrefixQuestion, PrefixSample?>("prefix-sizes", MemberQueries.Timeout, SampleAsync);
    }

    public async Task<PrefixSizesResponse> EstimateAsync(Ring ring, byte[] prefix, byte[] delimiters)
    {
        var count = ring.Document.Partitions.Length;
        var missing = Enumerable.Range(0, count).ToHashSet();
        var members = ring.Members.ToHashSet();
        var samples = new List<PrefixSample>();
        for (var round = 0; round < Rounds && missing.Count > 0; round++)
        {
            var parts = Assign(ring, missing, members);
            var asking = parts.Select(part => _sample(part.Key, new PrefixQuestion(prefix, delimiters, [.. part.Value], count)));
            foreach (var ((member, partitions), sample) in parts.Zip(await Task.WhenAll(asking).ConfigureAwait(false)))
            {
                if (sample is null)
                {
                    members.Remove(member);
                    continue;
                }

                samples.Add(sample);
                missing.ExceptWith(partitions);
            }
        }

        return Merge(samples, prefix, delimiters) with { MissingPartitions = missing.Count };
    }

    /// <summary>Adds up the estimates for disjoint partitions.</summary>
    public static PrefixSizesResponse Merge(IReadOnlyList<PrefixSample> samples, byte[] prefix, byte[] delimiters)
    {
        var children = new PrefixTally([], delimiters);
        foreach (var child in samples.SelectMany(sample => sample.Children)) children.Add(child.Name, child.Sum);
        var significant = children.Largest(int.MaxValue).Where(child => child.Sum.Rows >= SignificantRows || child.Sum.Squares == 0);
        return new PrefixSizesResponse
        {
            Keys = (long)samples.Sum(sample => sample.Total.Keys),
            Bytes = (long)samples.Sum(sample => sample.Total.Bytes),
            SampledShare = samples.Select(sample => sample.Share).DefaultIfEmpty().Average(),
            Children = [.. significant.Take(ShownChildren).Select(child => Describe(child, prefix, delimiters))],
            InternalBytes = prefix.Length == 0 ? (long)samples.Sum(sample => sample.InternalBytes) : 0,
        };
    }

    private static PrefixSizeInfo Describe(ChildSum child, byte[] prefix, byte[] delimiters)
    {
        byte[] name = [.. prefix, .. child.Name];
        var isKey = !child.Name.AsSpan().ContainsAny(delimiters);
        var keys = (long)Math.Round(child.Sum.Keys);
        // A sample can hit the pages of a collection and miss its key.
        if (child.Sum.Squares > 0) keys = isKey ? 1 : Math.Max(keys, child.Sum.Collections);
        return new PrefixSizeInfo
        {
            Prefix = ApiJson.TextOf(name),
            Prefix64 = ApiJson.Base64Of(name),
            IsKey = isKey,
            Keys = keys,
            Bytes = (long)child.Sum.Bytes,
            MarginBytes = (long)(1.96 * Math.Sqrt(child.Sum.Squares)),
        };
    }

    /// <summary>Gives each partition to the reachable owner that has the fewest so far.</summary>
    private Dictionary<RingMember, List<int>> Assign(Ring ring, IEnumerable<int> partitions, IEnumerable<RingMember> members)
    {
        var parts = members.Where(_members.CanAsk).ToDictionary(member => member, _ => new List<int>());
        foreach (var partition in partitions)
            ring.OwnersOf(partition).Select(parts.GetValueOrDefault).MinBy(part => part?.Count ?? int.MaxValue)?.Add(partition);
        return parts.Where(part => part.Value.Count > 0).ToDictionary();
    }

    /// <summary>Returns null if too many samples are running, or the stores cannot be read.</summary>
    private async Task<PrefixSample?> SampleAsync(PrefixQuestion question)
    {
        try
        {
            if (Interlocked.Increment(ref _running) > ConcurrentSamples) return null;
            var sampler = new PrefixSampler(question, Scan, _node.Time);
            // The thread pool also serves disk reads and HTTP requests.
            await Task.Factory.StartNew(
                () => sampler.Read(SamplingTime), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
            return await sampler.EstimateAsync(KeyOfAsync).ConfigureAwait(false);
        }
        catch (Exception e) when (e is StorageException or IOException or ObjectDisposedException)
        {
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private IEnumerable<StorageRow> Scan(TokenRange range) =>
        _disk.Stores.SelectMany(store => store.ScanTransient(RowKey.First(range.First), RowKey.EndOf(range.Last)));

    private async Task<byte[]?> KeyOfAsync(Guid collection)
    {
        var read = new Get(CollectionKeys.Anchor(collection)) { IsFromNode = true, Timeout = LookupTimeout };
        return (await _router.AskAsync(read, LookupTimeout).ConfigureAwait(false) as Found)?.Value.ToArray();
    }
}
