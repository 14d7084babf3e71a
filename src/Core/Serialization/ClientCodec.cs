using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts client messages to and from their wire types.</summary>
internal static class ClientCodec
{
    public static Wire.Put ToWire(Put put)
    {
        var wire = new Wire.Put { Head = Head(put), Write = WriteHead(put), Value = Wrap(put.Value), ContentType = put.ContentType };
        if (put.TimeToLive is { } time) wire.TimeToLiveMilliseconds = Milliseconds(time);
        if (put.ExpiresAtUnixMilliseconds is { } end) wire.ExpiresAt = end;
        return wire;
    }

    public static Put FromWire(Wire.Put wire) => WithHeads(wire.Head, wire.Write, key => new Put(key, wire.Value.Memory)
    {
        ContentType = wire.ContentType,
        TimeToLive = wire.HasTimeToLiveMilliseconds ? Time(wire.TimeToLiveMilliseconds) : null,
        ExpiresAtUnixMilliseconds = wire.HasExpiresAt ? wire.ExpiresAt : null,
    });

    public static Wire.Delete ToWire(Delete delete) => new() { Head = Head(delete), Write = WriteHead(delete) };

    public static Delete FromWire(Wire.Delete wire) => WithHeads(wire.Head, wire.Write, key => new Delete(key));

    public static Wire.Add ToWire(Add add)
    {
        var wire = new Wire.Add { Head = Head(add), Write = WriteHead(add), By = add.By };
        if (add.TimeToLive is { } time) wire.TimeToLiveMilliseconds = Milliseconds(time);
        return wire;
    }

    public static Add FromWire(Wire.Add wire) => WithHeads(wire.Head, wire.Write, key => new Add(key, wire.By)
    {
        TimeToLive = wire.HasTimeToLiveMilliseconds ? Time(wire.TimeToLiveMilliseconds) : null,
    });

    public static Wire.Acquire ToWire(Acquire acquire) => new()
    {
        Head = Head(acquire),
        Write = WriteHead(acquire),
        Holder = ToWire(acquire.Holder),
        DurationMilliseconds = Milliseconds(acquire.Duration),
        Name = acquire.Name,
        FencingToken = acquire.FencingToken,
        IsWaiting = acquire.IsWaiting,
    };

    public static Acquire FromWire(Wire.Acquire wire) => WithHeads(
        wire.Head, wire.Write, key => new Acquire(key, new Guid(wire.Holder.Span), Time(wire.DurationMilliseconds))
        {
            Name = wire.Name,
            FencingToken = wire.FencingToken,
            IsWaiting = wire.IsWaiting,
        });

    public static Wire.Release ToWire(Release release) =>
        new() { Head = Head(release), Write = WriteHead(release), Holder = ToWire(release.Holder) };

    public static Release FromWire(Wire.Release wire) =>
        WithHeads(wire.Head, wire.Write, key => new Release(key, new Guid(wire.Holder.Span)));

    public static Wire.Reserve ToWire(Reserve reserve) =>
        new() { Head = Head(reserve), Write = WriteHead(reserve), DurationMilliseconds = Milliseconds(reserve.Duration) };

    public static Reserve FromWire(Wire.Reserve wire) =>
        WithHeads(wire.Head, wire.Write, key => new Reserve(key, Time(wire.DurationMilliseconds)));

    public static Wire.Get ToWire(Get get) =>
        new() { Head = Head(get), R = get.R.Code, IsStrict = get.IsStrict, ReturnsHead = get.ReturnsHead };

    public static Get FromWire(Wire.Get wire)
    {
        var head = Given(wire.Head);
        return new Get(head.Key.Memory)
        {
            Timeout = Timeout(head),
            WantsReplicas = head.WantsReplicas,
            OmitsMetadata = head.OmitsMetadata,
            IsPinned = head.IsPinned,
            Context = head.Context.Memory,
            R = new Consistency(wire.R),
            IsStrict = wire.IsStrict,
            ReturnsHead = wire.ReturnsHead,
        };
    }

    public static Wire.Scan ToWire(Scan scan)
    {
        var wire = new Wire.Scan
        {
            Cursor = Wrap(scan.Cursor),
            Limit = (uint)Math.Max(0, scan.Limit),
            Prefix = Wrap(scan.Prefix),
            OmitsValues = scan.OmitsValues,
        };
        if (scan.Timeout is { } timeout) wire.TimeoutMilliseconds = LaneCodec.Milliseconds(timeout);
        return wire;
    }

    public static Scan FromWire(Wire.Scan wire) => new()
    {
        Cursor = wire.Cursor.Memory,
        Limit = checked((int)wire.Limit),
        Timeout = wire.HasTimeoutMilliseconds ? TimeSpan.FromMilliseconds(wire.TimeoutMilliseconds) : null,
        Prefix = wire.Prefix.Memory,
        OmitsValues = wire.OmitsValues,
    };

    public static Wire.ListKeys ToWire(ListKeys list)
    {
        var wire = new Wire.ListKeys
        {
            Prefix = Wrap(list.Prefix),
            From = Wrap(list.From),
            Until = Wrap(list.Until),
            Limit = (uint)Math.Max(0, list.Limit),
            OmitsValues = list.OmitsValues,
            R = list.R.Code,
        };
        if (list.Timeout is { } timeout) wire.TimeoutMilliseconds = LaneCodec.Milliseconds(timeout);
        return wire;
    }

    public static ListKeys FromWire(Wire.ListKeys wire) => new()
    {
        Prefix = wire.Prefix.Memory,
        From = wire.From.Memory,
        Until = wire.Until.Memory,
        Limit = checked((int)wire.Limit),
        OmitsValues = wire.OmitsValues,
        R = new Consistency(wire.R),
        Timeout = wire.HasTimeoutMilliseconds ? TimeSpan.FromMilliseconds(wire.TimeoutMilliseconds) : null,
    };

    public static Wire.QueryIndex ToWire(QueryIndex query)
    {
        var wire = new Wire.QueryIndex
        {
            Index = query.Index ?? "",
            Cursor = Wrap(query.Cursor),
            Limit = (uint)Math.Max(0, query.Limit),
            OmitsValues = query.OmitsValues,
            AllowsIncomplete = query.AllowIncomplete,
            R = query.R.Code,
        };
        if (query.EqualTo is { } value) wire.EqualTo = value.Json;
        if (query.From is { } from) wire.From = from.Json;
        if (query.Until is { } until) wire.Until = until.Json;
        if (query.Timeout is { } timeout) wire.TimeoutMilliseconds = LaneCodec.Milliseconds(timeout);
        return wire;
    }

    public static QueryIndex FromWire(Wire.QueryIndex wire) => new(wire.Index)
    {
        EqualTo = wire.HasEqualTo ? IndexValue.FromJson(wire.EqualTo) : null,
        From = wire.HasFrom ? IndexValue.FromJson(wire.From) : null,
        Until = wire.HasUntil ? IndexValue.FromJson(wire.Until) : null,
        Cursor = wire.Cursor.Memory,
        Limit = checked((int)wire.Limit),
        OmitsValues = wire.OmitsValues,
        AllowIncomplete = wire.AllowsIncomplete,
        R = new Consistency(wire.R),
        Timeout = wire.HasTimeoutMilliseconds ? TimeSpan.FromMilliseconds(wire.TimeoutMilliseconds) : null,
    };

    public static Wire.WriteDone ToWire(WriteDone done)
    {
        var wire = new Wire.WriteDone
        {
            Context = Wrap(done.Context),
            Etag = done.ETag,
            Version = done.Version,
            Warning = done.Warning,
            UnseenReplaced = (uint)done.UnseenReplaced,
            Siblings = (uint)done.Siblings,
            IsRemote = done.IsRemote,
            IsPaced = done.IsPaced,
            Number = NumberOf(done),
            Value = Wrap((done as Updated)?.Value ?? default),
            IsRetried = done is Updated { IsRetried: true },
        };
        wire.Replicas.AddRange(done.Replicas);
        return wire;
    }

    public static Written WrittenFromWire(Wire.WriteDone wire) => WithRest(new Written(wire.Context.Memory, wire.Etag, wire.Version), wire);

    public static Deleted DeletedFromWire(Wire.WriteDone wire) => WithRest(new Deleted(wire.Context.Memory, wire.Etag, wire.Version), wire);

    public static Added AddedFromWire(Wire.WriteDone wire) =>
        WithRest(new Added(wire.Number, wire.Context.Memory, wire.Etag, wire.Version), wire);

    public static Acquired AcquiredFromWire(Wire.WriteDone wire) =>
        WithRest(new Acquired(wire.Number, wire.Context.Memory, wire.Etag, wire.Version), wire);

    /// <summary>The extra number in a write response: a counter value or a fencing token.</summary>
    public static long NumberOf(WriteDone done) => done switch
    {
        Added added => added.Number,
        Acquired acquired => acquired.FencingToken,
        _ => 0,
    };

    public static Wire.Found ToWire(Found found)
    {
        var wire = new Wire.Found
        {
            Context = Wrap(found.Context),
            Etag = found.ETag,
            Version = found.Version,
            IsSloppy = found.IsSloppy,
            IsAgreed = found.IsAgreed,
            IsRemote = found.IsRemote,
            IsPaced = found.IsPaced,
        };
        wire.Versions.AddRange(found.Versions.Select(ToWire));
        wire.Replicas.AddRange(found.Replicas);
        return wire;
    }

    public static Found FromWire(Wire.Found wire) => new(
        [.. wire.Versions.Select(FromWire)],
        wire.Context.Memory, wire.Etag, wire.Version, wire.IsSloppy)
    {
        IsAgreed = wire.IsAgreed,
        IsRemote = wire.IsRemote,
        IsPaced = wire.IsPaced,
        Replicas = [.. wire.Replicas],
    };

    public static Wire.NotFound ToWire(NotFound notFound)
    {
        var wire = new Wire.NotFound { Context = Wrap(notFound.Context), IsSloppy = notFound.IsSloppy, IsRemote = notFound.IsRemote };
        wire.Replicas.AddRange(notFound.Replicas);
        return wire;
    }

    public static NotFound FromWire(Wire.NotFound wire) =>
        new(wire.Context.Memory) { IsSloppy = wire.IsSloppy, IsRemote = wire.IsRemote, Replicas = [.. wire.Replicas] };

    public static Wire.ScanPage ToWire(ScanPage page) => new() { Rows = { page.Rows.Select(ToWire) }, Cursor = Wrap(page.Cursor) };

    public static ScanPage FromWire(Wire.ScanPage wire) => new([.. wire.Rows.Select(FromWire)], wire.Cursor.Memory);

    public static Wire.KeyPage ToWire(KeyPage page) =>
        new() { Rows = { page.Rows.Select(ToWire) }, Next = Wrap(page.Next), IsIncomplete = page.IsIncomplete };

    public static KeyPage FromWire(Wire.KeyPage wire) =>
        new([.. wire.Rows.Select(FromWire)], wire.Next.Memory) { IsIncomplete = wire.IsIncomplete };

    public static Wire.ScanRow ToWire(ScanRow row) => new() { Key = Wrap(row.Key), Row = ToWire(row.Row) };

    public static ScanRow FromWire(Wire.ScanRow wire) => new(wire.Key.Memory, FromWire(Given(wire.Row)));

    private static Wire.VersionedValue ToWire(VersionedValue version)
    {
        var wire = new Wire.VersionedValue
        {
            Value = Wrap(version.Value),
            ContentType = version.ContentType,
            IsDeleted = version.IsDeleted,
            Version = version.Version,
            WrittenAt = version.WrittenAt.Value,
        };
        if (version.ExpiresAtUnixMilliseconds is { } end) wire.ExpiresAt = end;
        if (version.TimeToLive is { } time) wire.TimeToLiveMilliseconds = Milliseconds(time);
        return wire;
    }

    private static VersionedValue FromWire(Wire.VersionedValue wire) =>
        new(wire.Value.Memory, wire.ContentType, wire.IsDeleted, wire.Version)
        {
            ExpiresAtUnixMilliseconds = wire.HasExpiresAt ? wire.ExpiresAt : null,
            TimeToLive = wire.HasTimeToLiveMilliseconds ? Time(wire.TimeToLiveMilliseconds) : null,
            WrittenAt = new HybridTimestamp(wire.WrittenAt),
        };

    /// <summary>Rounds up, so that a short time does not become 0.</summary>
    internal static ulong Milliseconds(TimeSpan time) => (ulong)Math.Max(0, Math.Ceiling(time.TotalMilliseconds));

    /// <summary>Clamps to the longest <see cref="TimeSpan"/>, which is beyond every limit anyway.</summary>
    internal static TimeSpan Time(ulong milliseconds) =>
        milliseconds > (ulong)TimeSpan.MaxValue.TotalMilliseconds ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds((long)milliseconds);

    /// <summary>Checks that a part is present. The schema cannot mark a part as required, and every valid message has it.</summary>
    public static T Given<T>(T? part)
        where T : class => part ?? throw new ArgumentException($"the {typeof(T).Name} is missing");

    /// <summary>Creates a write and sets the fields common to all writes.</summary>
    public static T WithHeads<T>(Wire.RequestHead? head, Wire.WriteHead? write, Func<ReadOnlyMemory<byte>, T> create)
        where T : WriteRequest
    {
        var (all, own) = (Given(head), Given(write));
        return (T)(create(all.Key.Memory) with
        {
            Timeout = Timeout(all),
            WantsReplicas = all.WantsReplicas,
            OmitsMetadata = all.OmitsMetadata,
            IsPinned = all.IsPinned,
            Context = all.Context.Memory,
            W = new Consistency(own.W),
            WriteId = Id(own),
            Condition = Condition(own),
            IsStrict = own.IsStrict,
            AgeMilliseconds = own.AgeMilliseconds,
        });
    }

    /// <summary>Sets the rarely used fields of a write response.</summary>
    public static T WithRest<T>(T done, Wire.WriteDone wire)
        where T : WriteDone =>
        (T)(done with
        {
            Warning = wire.Warning,
            Replicas = [.. wire.Replicas],
            UnseenReplaced = (int)wire.UnseenReplaced,
            Siblings = (int)wire.Siblings,
            IsRemote = wire.IsRemote,
            IsPaced = wire.IsPaced,
        });

    public static ByteString ToWire(Guid bits) => ByteString.CopyFrom(bits.ToByteArray());

    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    public static Wire.RequestHead Head(ClientRequest request)
    {
        var head = new Wire.RequestHead { Key = Wrap(request.Key), Context = Wrap(request.Context), WantsReplicas = request.WantsReplicas };
        head.OmitsMetadata = request.OmitsMetadata;
        head.IsPinned = request.IsPinned;
        if (request.Timeout is { } timeout) head.TimeoutMilliseconds = LaneCodec.Milliseconds(timeout);
        return head;
    }

    private static TimeSpan? Timeout(Wire.RequestHead head) =>
        head.HasTimeoutMilliseconds ? TimeSpan.FromMilliseconds(head.TimeoutMilliseconds) : null;

    public static Wire.WriteHead WriteHead(WriteRequest request) => new()
    {
        W = request.W.Code,
        WriteId = request.WriteId is { } id ? RecordCodec.ToWire(id) : null,
        Condition = (uint)request.Condition.Kind,
        ConditionText = request.Condition.Text,
        IsStrict = request.IsStrict,
        AgeMilliseconds = request.AgeMilliseconds,
        IsConditionAdvisory = request.Condition.IsAdvisory,
    };

    private static WriteId? Id(Wire.WriteHead head) => head.WriteId is { } id ? RecordCodec.FromWire(id) : null;

    private static WriteCondition Condition(Wire.WriteHead head) =>
        head.Condition == 0 && head.ConditionText.Length == 0
            ? default
            : new WriteCondition((WriteConditionKind)head.Condition, head.ConditionText) { IsAdvisory = head.IsConditionAdvisory };
}
