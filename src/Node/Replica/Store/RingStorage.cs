using System.Globalization;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Stores decided rings, and tracks a ring that the disk has refused.</summary>
/// <remarks>
/// <para>A member uses a decided ring even if it cannot store it, so that it enforces the access policy and keeps serving reads. A restart
/// would bring back the older ring, so until the write succeeds the node promises nothing that depends on the new one: it is read-only,
/// does not vote, and reports only the stored epoch (<see cref="AppliedRing"/>).</para>
/// <para>A restart must not bring back an older access policy either. The node therefore creates the marker <c>ring-N.unsaved</c>, which
/// is empty so that it fits on a full disk. A node that finds a marker starts without a ring (<see cref="Outdated"/>).</para>
/// <para>Written by the ring keeper. <see cref="Failure"/> may be read from any thread.</para>
/// </remarks>
internal sealed class RingStorage
{
    private const string MarkerPrefix = "ring-";
    private const string MarkerSuffix = ".unsaved";

    private readonly IFileSystem _files;
    private readonly DataDirectory _directory;
    private readonly AppliedRing _taken;
    private RingDocument? _stored;
    private volatile string? _failure;

    /// <summary>Checks whether the stored ring may be used.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The data directory.</param>
    /// <param name="stored">The ring in the directory; null for none.</param>
    /// <param name="taken">Is limited to the stored epoch while a ring is unsaved.</param>
    public RingStorage(IFileSystem files, DataDirectory directory, RingDocument? stored, AppliedRing taken)
    {
        (_files, _directory, _stored, _taken) = (files, directory, stored, taken);
        if (stored is null) return;
        var marked = Markers().DefaultIfEmpty().Max();
        // If no marker can be created now, the previous process may have failed to create one too.
        if (marked > stored.Epoch || !TryMark(epoch: 0)) (Outdated, RequiredEpoch) = (stored, Math.Max(marked, stored.Epoch));
        DeleteMarkers(upTo: stored.Epoch);
    }

    /// <summary>The stored ring, if at startup its access policy may have been superseded; otherwise null.</summary>
    public RingDocument? Outdated { get; }

    /// <summary>The oldest ring that may be used instead of <see cref="Outdated"/>.</summary>
    public long RequiredEpoch { get; }

    /// <summary>The latest decided ring, while it is not on disk; otherwise null.</summary>
    public RingDocument? Unsaved { get; private set; }

    /// <summary>Why <see cref="Unsaved"/> is not on disk, as a clause; null if there is no such ring.</summary>
    public string? Failure => _failure;

    /// <summary>Stores a decided ring. Returns false if the disk refuses it, in which case the caller must try again later.</summary>
    public bool TrySave(RingDocument ring)
    {
        try
        {
            // A higher generation means that the cluster was restored from a backup. Dots assigned since that backup may survive only in
            // client contexts. A new dot epoch prevents reusing them for other writes.
            if (ring.Generation > _stored?.Generation) _directory.Epochs.RaiseAll();
            _directory.Purges.UseRing(_stored, ring, _directory.ReplicaId);
            if (!ReferenceEquals(ring, _stored)) _directory.WriteRing(ring);
        }
        catch (IOException e)
        {
            _taken.Limit = _stored?.Epoch ?? 0;
            (Unsaved, _failure) = (ring, $"it cannot store the current ring: {e.Message}");
            if (_stored is not null && !HaveSamePolicy(_stored, ring) && TryMark(ring.Epoch)) DeleteMarkers(upTo: ring.Epoch - 1);
            return false;
        }

        if (Unsaved is not null || Outdated is not null) DeleteMarkers(upTo: long.MaxValue);
        (_stored, Unsaved, _failure) = (ring, null, null);
        _taken.Limit = long.MaxValue;
        return true;
    }

    private static bool HaveSamePolicy(RingDocument one, RingDocument other) =>
        AccessPolicyCodec.Encode(one.Access).AsSpan().SequenceEqual(AccessPolicyCodec.Encode(other.Access));

    private bool TryMark(long epoch)
    {
        try
        {
            var path = MarkerPath(epoch);
            if (!_files.FileExists(path)) _files.Create(path).Dispose();
            _files.SyncDirectory(Path.GetDirectoryName(path)!);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private void DeleteMarkers(long upTo)
    {
        try
        {
            foreach (var epoch in Markers().Where(epoch => epoch <= upTo)) _files.Delete(MarkerPath(epoch));
        }
        catch (IOException)
        {
            // A leftover marker at worst makes the next start wait for the other members.
        }
    }

    private IEnumerable<long> Markers()
    {
        foreach (var name in _files.ListFiles(Path.GetDirectoryName(MarkerPath(0))!))
        {
            if (name.StartsWith(MarkerPrefix, StringComparison.Ordinal) && name.EndsWith(MarkerSuffix, StringComparison.Ordinal)
                && long.TryParse(name[MarkerPrefix.Length..^MarkerSuffix.Length], CultureInfo.InvariantCulture, out var epoch))
                yield return epoch;
        }
    }

    private string MarkerPath(long epoch) => _directory.PathOf(FormattableString.Invariant($"{MarkerPrefix}{epoch}{MarkerSuffix}"));
}
