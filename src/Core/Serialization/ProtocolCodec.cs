using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>
/// Encodes and decodes every <see cref="IProtocolMessage"/> according to <c>akkakv.proto</c>. This is the only mapping from kinds to
/// codecs.
/// </summary>
internal static class ProtocolCodec
{
    /// <summary>The kind of a message. Throws <see cref="ArgumentException"/> for a type that is not in the schema.</summary>
    public static MessageKind KindOf(IProtocolMessage message) => message switch
    {
        Put => MessageKind.Put,
        RegisterAccept => MessageKind.RegisterAccept,
        RegisterVote => MessageKind.RegisterVote,
        LaneFrame => MessageKind.LaneFrame,
        ReplicaRead => MessageKind.ReplicaRead,
        ReplicaStore => MessageKind.ReplicaStore,
        ReplicaRecord => MessageKind.ReplicaRecord,
        ReplicaStored => MessageKind.ReplicaStored,
        RegisterVectorQuery => MessageKind.RegisterVectorQuery,
        RegisterVector => MessageKind.RegisterVector,
        StepVector => MessageKind.StepVector,
        StepResults => MessageKind.StepResults,
        Delete => MessageKind.Delete,
        Get => MessageKind.Get,
        Scan => MessageKind.Scan,
        ListKeys => MessageKind.ListKeys,
        QueryIndex => MessageKind.QueryIndex,
        MultiGet => MessageKind.MultiGet,
        MultiPut => MessageKind.MultiPut,
        ClientRingQuery => MessageKind.ClientRingQuery,
        Add { TimeToLive: not null } => MessageKind.AddWithExpiry,
        Add => MessageKind.Add,
        MergeableUpdate => MessageKind.MergeableUpdate,
        Updated => MessageKind.Updated,
        Acquire => MessageKind.Acquire,
        Release => MessageKind.Release,
        Transact => MessageKind.Transact,
        Transacted => MessageKind.Transacted,
        ReadKey => MessageKind.ReadKey,
        StageIntent => MessageKind.StageIntent,
        ResolveIntent => MessageKind.ResolveIntent,
        KeyRead => MessageKind.KeyRead,
        Reserve => MessageKind.Reserve,
        NoValue => MessageKind.NoValue,
        Written => MessageKind.Written,
        Deleted => MessageKind.Deleted,
        Found => MessageKind.Found,
        NotFound => MessageKind.NotFound,
        ScanPage => MessageKind.ScanPage,
        KeyPage => MessageKind.KeyPage,
        RequestFailure => MessageKind.Failure,
        MultiReply => MessageKind.MultiReply,
        ClientRing => MessageKind.ClientRing,
        Added => MessageKind.Added,
        Acquired => MessageKind.Acquired,
        WatchKeys => MessageKind.WatchKeys,
        WatchBatch => MessageKind.WatchBatch,
        ContinueWatch => MessageKind.ContinueWatch,
        CancelWatch => MessageKind.CancelWatch,
        WatchUpdate => MessageKind.WatchUpdate,
        ReplicaScan => MessageKind.ReplicaScan,
        ReplicaKeyScan => MessageKind.ReplicaKeyScan,
        ReplicaKeys => MessageKind.ReplicaKeys,
        ChangeSubscribe => MessageKind.ChangeSubscribe,
        ChangeSubscribed => MessageKind.ChangeSubscribed,
        ChangePoll => MessageKind.ChangePoll,
        ChangeBatch => MessageKind.ChangeBatch,
        ChangeRead => MessageKind.ChangeRead,
        ChangePage => MessageKind.ChangePage,
        ChangeImport => MessageKind.ChangeImport,
        ChannelPublish => MessageKind.ChannelPublish,
        ChannelCountQuery => MessageKind.ChannelCountQuery,
        ChannelListQuery => MessageKind.ChannelListQuery,
        ChannelCounts => MessageKind.ChannelCounts,
        ChannelNames => MessageKind.ChannelNames,
        ForwardCommands => MessageKind.ForwardCommands,
        ForwardedReplies => MessageKind.ForwardedReplies,
        HintSettled => MessageKind.HintSettled,
        ConditionUnlock => MessageKind.ConditionUnlock,
        DelegatedHint => MessageKind.DelegatedHint,
        HintReport => MessageKind.HintReport,
        DataCenterQuery => MessageKind.DataCenterQuery,
        DataCenterStatus => MessageKind.DataCenterStatus,
        Declare => MessageKind.Declare,
        Declared => MessageKind.Declared,
        BacklogQuery => MessageKind.BacklogQuery,
        BacklogReport => MessageKind.BacklogReport,
        RelayedWrite => MessageKind.RelayedWrite,
        RegisterPrepare => MessageKind.RegisterPrepare,
        PartitionPrepare => MessageKind.PartitionPrepare,
        RegisterQuery => MessageKind.RegisterQuery,
        ReplicaRows => MessageKind.ReplicaRows,
        ReplicaRefusal => MessageKind.ReplicaRefusal,
        LaneHello => MessageKind.LaneHello,
        LaneWelcome => MessageKind.LaneWelcome,
        LaneRefused => MessageKind.LaneRefused,
        LaneAck => MessageKind.LaneAck,
        SignOfLife => MessageKind.SignOfLife,
        TreeQuery => MessageKind.TreeQuery,
        LeafQuery => MessageKind.LeafQuery,
        RecordQuery => MessageKind.RecordQuery,
        RecordPush => MessageKind.RecordPush,
        EntryOffer => MessageKind.EntryOffer,
        TransferQuery => MessageKind.TransferQuery,
        TreeHashes => MessageKind.TreeHashes,
        LeafEntries => MessageKind.LeafEntries,
        EntriesWanted => MessageKind.EntriesWanted,
        PurgeRaise => MessageKind.PurgeRaise,
        PurgeList => MessageKind.PurgeList,
        PurgeRemove => MessageKind.PurgeRemove,
        PurgeClose => MessageKind.PurgeClose,
        PurgeNumbersQuery => MessageKind.PurgeNumbersQuery,
        PurgeRaised => MessageKind.PurgeRaised,
        PurgeRemoved => MessageKind.PurgeRemoved,
        PurgeNumbers => MessageKind.PurgeNumbers,
        PurgePrune => MessageKind.PurgePrune,
        HoldingsQuery => MessageKind.HoldingsQuery,
        HoldingsReport => MessageKind.HoldingsReport,
        _ => throw new ArgumentException($"{message.GetType()} has no schema.", nameof(message)),
    };

    /// <summary>Encodes a message. Throws <see cref="ArgumentException"/> for a type that is not in the schema.</summary>
    public static byte[] Encode(IProtocolMessage message)
    {
        var size = default(WireWriter);
        if (!TryWrite(ref size, message)) return Generated(message).ToByteArray();
        var bytes = new byte[size.Length];
        var writer = new WireWriter(bytes);
        TryWrite(ref writer, message);
        return bytes;
    }

    /// <summary>The number of bytes that <see cref="EncodeInto"/> writes for a message.</summary>
    internal static int LengthOf(IProtocolMessage message) =>
        TryMeasure(message, out var length) ? length : Generated(message).CalculateSize();

    /// <summary>Like <see cref="LengthOf"/>, but returns false instead of allocating one of the generated types.</summary>
    internal static bool TryMeasure(IProtocolMessage message, out int length)
    {
        var size = default(WireWriter);
        var isHandwritten = TryWrite(ref size, message);
        length = size.Length;
        return isHandwritten;
    }

    /// <summary>Encodes a message into a span of exactly <see cref="LengthOf"/> bytes.</summary>
    internal static void EncodeInto(Span<byte> bytes, IProtocolMessage message)
    {
        var writer = new WireWriter(bytes);
        if (!TryWrite(ref writer, message)) Generated(message).WriteTo(bytes);
    }

    /// <summary>
    /// Decodes a message. Its values may share memory with <paramref name="bytes"/>. Throws <see cref="InvalidDataException"/> if the bytes
    /// are not a valid message of that kind.
    /// </summary>
    public static IProtocolMessage Decode(MessageKind kind, ReadOnlyMemory<byte> bytes) => TraceParent.Read(bytes.Span) is { } parent
        ? TraceParent.Attach(DecodeFields(kind, bytes[TraceParent.FieldBytes..]), parent)
        : DecodeFields(kind, bytes);

    private static IProtocolMessage DecodeFields(MessageKind kind, ReadOnlyMemory<byte> bytes)
    {
        var span = bytes.Span;
        try
        {
            return kind switch
            {
                MessageKind.Put => RequestWire.ReadPut(new WireReader(bytes)),
                MessageKind.Delete => RequestWire.ReadDelete(new WireReader(bytes)),
                MessageKind.Get => RequestWire.ReadGet(new WireReader(bytes)),
                MessageKind.Scan => ClientCodec.FromWire(Wire.Scan.Parser.ParseFrom(span)),
                MessageKind.ListKeys => ClientCodec.FromWire(Wire.ListKeys.Parser.ParseFrom(span)),
                MessageKind.QueryIndex => ClientCodec.FromWire(Wire.QueryIndex.Parser.ParseFrom(span)),
                MessageKind.MultiGet => MultiCodec.FromWire(Wire.MultiGet.Parser.ParseFrom(span)),
                MessageKind.MultiPut => MultiCodec.FromWire(Wire.MultiPut.Parser.ParseFrom(span)),
                MessageKind.ClientRingQuery => ClientRingCodec.FromWire(Wire.ClientRingQuery.Parser.ParseFrom(span)),
                MessageKind.Add or MessageKind.AddWithExpiry => ClientCodec.FromWire(Wire.Add.Parser.ParseFrom(span)),
                MessageKind.Acquire => ClientCodec.FromWire(Wire.Acquire.Parser.ParseFrom(span)),
                MessageKind.Release => ClientCodec.FromWire(Wire.Release.Parser.ParseFrom(span)),
                MessageKind.Transact => TransactionCodec.Decode(bytes),
                MessageKind.Transacted => TransactionCodec.FromWire(Wire.Transacted.Parser.ParseFrom(span)),
                MessageKind.ReadKey => IntentCodec.FromWire(Wire.ReadKey.Parser.ParseFrom(span)),
                MessageKind.StageIntent => IntentWire.ReadStage(new WireReader(bytes)),
                MessageKind.ResolveIntent => IntentWire.ReadResolve(new WireReader(bytes)),
                MessageKind.StepVector => StepVectorWire.ReadVector(new WireReader(bytes)),
                MessageKind.StepResults => StepVectorWire.ReadResults(new WireReader(bytes)),
                MessageKind.KeyRead => IntentCodec.FromWire(Wire.KeyRead.Parser.ParseFrom(span)),
                MessageKind.Reserve => ClientCodec.FromWire(Wire.Reserve.Parser.ParseFrom(span)),
                MessageKind.NoValue => new NoValue(Wire.NoValue.Parser.ParseFrom(span).Revision),
                MessageKind.Written => ResponseWire.ReadWritten(new WireReader(bytes)),
                MessageKind.Deleted => ResponseWire.ReadDeleted(new WireReader(bytes)),
                MessageKind.Found => ResponseWire.ReadFound(new WireReader(bytes)),
                MessageKind.NotFound => ResponseWire.ReadNotFound(new WireReader(bytes)),
                MessageKind.ScanPage => ClientCodec.FromWire(Wire.ScanPage.Parser.ParseFrom(span)),
                MessageKind.KeyPage => ClientCodec.FromWire(Wire.KeyPage.Parser.ParseFrom(span)),
                MessageKind.Failure => FailureCodec.FromWire(Wire.Failure.Parser.ParseFrom(span)),
                MessageKind.MultiReply => MultiCodec.FromWire(Wire.MultiReply.Parser.ParseFrom(span)),
                MessageKind.ClientRing => ClientRingCodec.FromWire(Wire.ClientRing.Parser.ParseFrom(span)),
                MessageKind.MergeableUpdate => MergeableCodec.FromWire(Wire.MergeableUpdate.Parser.ParseFrom(span)),
                MessageKind.Updated => MergeableCodec.UpdatedFromWire(Wire.WriteDone.Parser.ParseFrom(span)),
                MessageKind.Added => ClientCodec.AddedFromWire(Wire.WriteDone.Parser.ParseFrom(span)),
                MessageKind.Acquired => ClientCodec.AcquiredFromWire(Wire.WriteDone.Parser.ParseFrom(span)),
                MessageKind.WatchKeys => ClientWatchCodec.FromWire(Wire.WatchKeys.Parser.ParseFrom(span)),
                MessageKind.WatchBatch => ClientWatchCodec.FromWire(Wire.WatchBatch.Parser.ParseFrom(span)),
                MessageKind.ContinueWatch => new ContinueWatch(Wire.WatchControl.Parser.ParseFrom(span).Id),
                MessageKind.CancelWatch => new CancelWatch(Wire.WatchControl.Parser.ParseFrom(span).Id),
                MessageKind.WatchUpdate => ClientWatchCodec.FromWire(Wire.WatchUpdate.Parser.ParseFrom(span)),
                MessageKind.ReplicaRead => ReplicaWire.ReadRead(new WireReader(bytes)),
                MessageKind.ReplicaStore => ReplicaWire.ReadStore(new WireReader(bytes)),
                MessageKind.ReplicaScan => ReplicaCodec.FromWire(Wire.ReplicaScan.Parser.ParseFrom(span)),
                MessageKind.ReplicaKeyScan => ReplicaCodec.FromWire(Wire.ReplicaKeyScan.Parser.ParseFrom(span)),
                MessageKind.ReplicaKeys => ReplicaCodec.FromWire(Wire.ReplicaKeys.Parser.ParseFrom(span)),
                MessageKind.ChangeSubscribe => ChangeCodec.FromWire(Wire.ChangeSubscribe.Parser.ParseFrom(span)),
                MessageKind.ChangeSubscribed => ChangeCodec.FromWire(Wire.ChangeSubscribed.Parser.ParseFrom(span)),
                MessageKind.ChangePoll => ChangeCodec.FromWire(Wire.ChangePoll.Parser.ParseFrom(span)),
                MessageKind.ChangeBatch => ChangeCodec.FromWire(Wire.ChangeBatch.Parser.ParseFrom(span)),
                MessageKind.ChangeRead => ChangeCodec.FromWire(Wire.ChangeRead.Parser.ParseFrom(span)),
                MessageKind.ChangePage => ChangeCodec.FromWire(Wire.ChangePage.Parser.ParseFrom(span)),
                MessageKind.ChangeImport => ChangeCodec.FromWire(Wire.ChangeImport.Parser.ParseFrom(span)),
                MessageKind.ChannelPublish => ChannelCodec.FromWire(Wire.ChannelPublish.Parser.ParseFrom(span)),
                MessageKind.ChannelCountQuery => ChannelCodec.FromWire(Wire.ChannelCountQuery.Parser.ParseFrom(span)),
                MessageKind.ChannelListQuery => ChannelCodec.FromWire(Wire.ChannelListQuery.Parser.ParseFrom(span)),
                MessageKind.ChannelCounts => ChannelCodec.FromWire(Wire.ChannelCounts.Parser.ParseFrom(span)),
                MessageKind.ChannelNames => ChannelCodec.FromWire(Wire.ChannelNames.Parser.ParseFrom(span)),
                MessageKind.ForwardCommands => new ForwardCommands(Wire.ForwardCommands.Parser.ParseFrom(span)),
                MessageKind.ForwardedReplies => new ForwardedReplies(Wire.ForwardedReplies.Parser.ParseFrom(span)),
                MessageKind.HintSettled => ReplicaCodec.FromWire(Wire.HintSettled.Parser.ParseFrom(span)),
                MessageKind.ConditionUnlock => ReplicaCodec.FromWire(Wire.ConditionUnlock.Parser.ParseFrom(span)),
                MessageKind.DelegatedHint => ReplicaCodec.FromWire(Wire.DelegatedHint.Parser.ParseFrom(span)),
                MessageKind.HintReport => ReplicaCodec.FromWire(Wire.HintReport.Parser.ParseFrom(span)),
                MessageKind.DataCenterQuery => DataCenterCodec.FromWire(Wire.DataCenterQuery.Parser.ParseFrom(span)),
                MessageKind.DataCenterStatus => DataCenterCodec.FromWire(Wire.DataCenterStatus.Parser.ParseFrom(span)),
                MessageKind.Declare => DeclarationCodec.FromWire(Wire.Declare.Parser.ParseFrom(span)),
                MessageKind.Declared => DeclarationCodec.FromWire(Wire.Declared.Parser.ParseFrom(span)),
                MessageKind.BacklogQuery => DataCenterCodec.FromWire(Wire.BacklogQuery.Parser.ParseFrom(span)),
                MessageKind.BacklogReport => DataCenterCodec.FromWire(Wire.BacklogReport.Parser.ParseFrom(span)),
                MessageKind.RelayedWrite => RelayWire.Read(new WireReader(bytes)),
                MessageKind.RegisterPrepare => RegisterWire.ReadPrepare(new WireReader(bytes)),
                MessageKind.PartitionPrepare => ReplicaCodec.FromWire(Wire.PartitionPrepare.Parser.ParseFrom(span)),
                MessageKind.RegisterQuery => RegisterWire.ReadQuery(new WireReader(bytes)),
                MessageKind.RegisterAccept => RegisterWire.ReadAccept(new WireReader(bytes)),
                MessageKind.ReplicaRecord => ReplicaWire.ReadRecord(new WireReader(bytes)),
                MessageKind.ReplicaStored => ReplicaWire.ReadStored(new WireReader(bytes)),
                MessageKind.ReplicaRows => ReplicaCodec.FromWire(Wire.ReplicaRows.Parser.ParseFrom(span)),
                MessageKind.ReplicaRefusal => ReplicaCodec.FromWire(Wire.ReplicaRefusal.Parser.ParseFrom(span)),
                MessageKind.RegisterVote => RegisterWire.ReadVote(new WireReader(bytes)),
                MessageKind.RegisterVectorQuery => VectorWire.ReadQuery(new WireReader(bytes)),
                MessageKind.RegisterVector => VectorWire.ReadVector(new WireReader(bytes)),
                MessageKind.LaneHello => LaneCodec.FromWire(Wire.LaneHello.Parser.ParseFrom(span)),
                MessageKind.LaneWelcome => LaneCodec.FromWire(Wire.LaneWelcome.Parser.ParseFrom(span)),
                MessageKind.LaneRefused => LaneCodec.FromWire(Wire.LaneRefused.Parser.ParseFrom(span)),
                MessageKind.LaneFrame => LaneWire.ReadFrame(new WireReader(bytes)),
                MessageKind.LaneAck => LaneWire.ReadAck(new WireReader(bytes)),
                MessageKind.SignOfLife => HeartbeatCodec.FromWire(Wire.SignOfLife.Parser.ParseFrom(span)),
                MessageKind.TreeQuery => AntiEntropyCodec.FromWire(Wire.TreeQuery.Parser.ParseFrom(span)),
                MessageKind.LeafQuery => AntiEntropyCodec.FromWire(Wire.LeafQuery.Parser.ParseFrom(span)),
                MessageKind.RecordQuery => AntiEntropyCodec.FromWire(Wire.RecordQuery.Parser.ParseFrom(span)),
                MessageKind.RecordPush => AntiEntropyCodec.FromWire(Wire.RecordPush.Parser.ParseFrom(span)),
                MessageKind.EntryOffer => AntiEntropyCodec.FromWire(Wire.EntryOffer.Parser.ParseFrom(span)),
                MessageKind.TransferQuery => AntiEntropyCodec.FromWire(Wire.TransferQuery.Parser.ParseFrom(span)),
                MessageKind.TreeHashes => AntiEntropyCodec.FromWire(Wire.TreeHashes.Parser.ParseFrom(span)),
                MessageKind.LeafEntries => AntiEntropyCodec.FromWire(Wire.LeafEntries.Parser.ParseFrom(span)),
                MessageKind.EntriesWanted => AntiEntropyCodec.FromWire(Wire.EntriesWanted.Parser.ParseFrom(span)),
                MessageKind.PurgeRaise => PurgeCodec.RaiseFromWire(Wire.PurgeCommand.Parser.ParseFrom(span)),
                MessageKind.PurgeList => PurgeCodec.ListFromWire(Wire.PurgeCommand.Parser.ParseFrom(span)),
                MessageKind.PurgeRemove => PurgeCodec.RemoveFromWire(Wire.PurgeCommand.Parser.ParseFrom(span)),
                MessageKind.PurgeClose => PurgeCodec.CloseFromWire(Wire.PurgeCommand.Parser.ParseFrom(span)),
                MessageKind.PurgePrune => PurgeCodec.PruneFromWire(Wire.PurgeCommand.Parser.ParseFrom(span)),
                MessageKind.PurgeNumbersQuery => PurgeCodec.FromWire(Wire.PurgeNumbersQuery.Parser.ParseFrom(span)),
                MessageKind.PurgeRaised => PurgeCodec.FromWire(Wire.PurgeRaised.Parser.ParseFrom(span)),
                MessageKind.PurgeRemoved => PurgeCodec.FromWire(Wire.PurgeRemoved.Parser.ParseFrom(span)),
                MessageKind.PurgeNumbers => PurgeCodec.FromWire(Wire.PurgeNumbersReply.Parser.ParseFrom(span)),
                MessageKind.HoldingsQuery => PurgeCodec.FromWire(Wire.HoldingsQuery.Parser.ParseFrom(span)),
                MessageKind.HoldingsReport => PurgeCodec.FromWire(Wire.HoldingsReport.Parser.ParseFrom(span)),
                _ => throw new InvalidDataException($"Unknown message kind {(int)kind}."),
            };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException or ArgumentException or OverflowException)
        {
            throw new InvalidDataException($"Cannot decode {bytes.Length} bytes as a {kind} message: {e.Message}", e);
        }
    }

    /// <summary>Writes a hot-path message without the generated types. Returns false for any other message.</summary>
    private static bool TryWrite(ref WireWriter writer, IProtocolMessage message)
    {
        switch (message)
        {
            case Put put:
                RequestWire.Write(ref writer, put);
                return true;
            case Delete delete:
                RequestWire.Write(ref writer, delete);
                return true;
            case Get get:
                RequestWire.Write(ref writer, get);
                return true;
            case Found found:
                ResponseWire.Write(ref writer, found);
                return true;
            case NotFound notFound:
                ResponseWire.Write(ref writer, notFound);
                return true;
            case LaneFrame frame:
                LaneWire.Write(ref writer, frame);
                return true;
            case LaneAck ack:
                LaneWire.Write(ref writer, ack);
                return true;
            case ReplicaRead read:
                ReplicaWire.Write(ref writer, read);
                return true;
            case ReplicaStore store:
                ReplicaWire.Write(ref writer, store);
                return true;
            case ReplicaRecord record:
                ReplicaWire.Write(ref writer, record);
                return true;
            case ReplicaStored stored:
                ReplicaWire.Write(ref writer, stored);
                return true;
            case WriteDone done:
                ResponseWire.Write(ref writer, done);
                return true;
            case RegisterRequest request:
                RegisterWire.Write(ref writer, request);
                return true;
            case RegisterVote vote:
                RegisterWire.Write(ref writer, vote);
                return true;
            case RegisterVectorQuery query:
                VectorWire.Write(ref writer, query);
                return true;
            case RegisterVector vector:
                VectorWire.Write(ref writer, vector);
                return true;
            case StepVector steps:
                StepVectorWire.Write(ref writer, steps);
                return true;
            case StepResults results:
                StepVectorWire.Write(ref writer, results);
                return true;
            case StageIntent stage:
                IntentWire.Write(ref writer, stage);
                return true;
            case ResolveIntent resolve:
                IntentWire.Write(ref writer, resolve);
                return true;
            case RelayedWrite write:
                RelayWire.Write(ref writer, write);
                return true;
            default:
                return false;
        }
    }

    private static IMessage Generated(IProtocolMessage message) => message switch
    {
        Scan scan => ClientCodec.ToWire(scan),
        ListKeys list => ClientCodec.ToWire(list),
        QueryIndex query => ClientCodec.ToWire(query),
        MultiGet multi => MultiCodec.ToWire(multi),
        MultiPut multi => MultiCodec.ToWire(multi),
        ClientRingQuery query => ClientRingCodec.ToWire(query),
        Add add => ClientCodec.ToWire(add),
        MergeableUpdate update => MergeableCodec.ToWire(update),
        Acquire acquire => ClientCodec.ToWire(acquire),
        Release release => ClientCodec.ToWire(release),
        Transact transaction => TransactionCodec.ToWire(transaction),
        Transacted done => TransactionCodec.ToWire(done),
        ReadKey read => IntentCodec.ToWire(read),
        KeyRead read => IntentCodec.ToWire(read),
        Reserve reserve => ClientCodec.ToWire(reserve),
        NoValue none => new Wire.NoValue { Revision = none.Revision },
        ScanPage page => ClientCodec.ToWire(page),
        KeyPage page => ClientCodec.ToWire(page),
        RequestFailure failure => FailureCodec.ToWire(failure),
        MultiReply multi => MultiCodec.ToWire(multi),
        ClientRing ring => ClientRingCodec.ToWire(ring),
        WatchKeys watch => ClientWatchCodec.ToWire(watch),
        WatchBatch batch => ClientWatchCodec.ToWire(batch),
        ContinueWatch next => new Wire.WatchControl { Id = next.Id },
        CancelWatch cancel => new Wire.WatchControl { Id = cancel.Id },
        WatchUpdate update => ClientWatchCodec.ToWire(update),
        ReplicaScan scan => ReplicaCodec.ToWire(scan),
        ReplicaKeyScan scan => ReplicaCodec.ToWire(scan),
        ReplicaKeys keys => ReplicaCodec.ToWire(keys),
        ChangeSubscribe subscribe => ChangeCodec.ToWire(subscribe),
        ChangeSubscribed subscribed => ChangeCodec.ToWire(subscribed),
        ChangePoll poll => ChangeCodec.ToWire(poll),
        ChangeBatch changes => ChangeCodec.ToWire(changes),
        ChangeRead read => ChangeCodec.ToWire(read),
        ChangePage page => ChangeCodec.ToWire(page),
        ChangeImport import => ChangeCodec.ToWire(import),
        ChannelPublish publish => ChannelCodec.ToWire(publish),
        ChannelCountQuery query => ChannelCodec.ToWire(query),
        ChannelListQuery query => ChannelCodec.ToWire(query),
        ChannelCounts counts => ChannelCodec.ToWire(counts),
        ChannelNames names => ChannelCodec.ToWire(names),
        ForwardCommands commands => commands.Body,
        ForwardedReplies replies => replies.Body,
        HintSettled settled => ReplicaCodec.ToWire(settled),
        ConditionUnlock unlock => ReplicaCodec.ToWire(unlock),
        DelegatedHint hint => ReplicaCodec.ToWire(hint),
        HintReport report => ReplicaCodec.ToWire(report),
        DataCenterQuery query => DataCenterCodec.ToWire(query),
        DataCenterStatus status => DataCenterCodec.ToWire(status),
        Declare declare => DeclarationCodec.ToWire(declare),
        Declared declared => DeclarationCodec.ToWire(declared),
        BacklogQuery query => DataCenterCodec.ToWire(query),
        BacklogReport report => DataCenterCodec.ToWire(report),
        PartitionPrepare prepare => ReplicaCodec.ToWire(prepare),
        ReplicaRows rows => ReplicaCodec.ToWire(rows),
        ReplicaRefusal rejection => ReplicaCodec.ToWire(rejection),
        LaneHello hello => LaneCodec.ToWire(hello),
        LaneWelcome welcome => LaneCodec.ToWire(welcome),
        LaneRefused refused => LaneCodec.ToWire(refused),
        SignOfLife sign => HeartbeatCodec.ToWire(sign),
        TreeQuery query => AntiEntropyCodec.ToWire(query),
        LeafQuery query => AntiEntropyCodec.ToWire(query),
        RecordQuery query => AntiEntropyCodec.ToWire(query),
        RecordPush push => AntiEntropyCodec.ToWire(push),
        EntryOffer offer => AntiEntropyCodec.ToWire(offer),
        TransferQuery query => AntiEntropyCodec.ToWire(query),
        TreeHashes hashes => AntiEntropyCodec.ToWire(hashes),
        LeafEntries entries => AntiEntropyCodec.ToWire(entries),
        EntriesWanted wanted => AntiEntropyCodec.ToWire(wanted),
        PurgeRequest purge => PurgeCodec.ToWire(purge),
        PurgeNumbersQuery query => PurgeCodec.ToWire(query),
        PurgeRaised raised => PurgeCodec.ToWire(raised),
        PurgeRemoved removed => PurgeCodec.ToWire(removed),
        PurgeNumbers numbers => PurgeCodec.ToWire(numbers),
        HoldingsQuery query => PurgeCodec.ToWire(query),
        HoldingsReport report => PurgeCodec.ToWire(report),
        _ => throw new ArgumentException($"{message.GetType()} has no schema.", nameof(message)),
    };
}
