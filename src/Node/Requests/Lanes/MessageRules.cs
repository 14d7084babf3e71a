using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Who may send a kind of message to a node.</summary>
internal enum MessageRule
{
    /// <summary>Any client, inside a frame. <see cref="AccessControl"/> then checks the client's rights.</summary>
    ClientRequest,

    /// <summary>Any client, inside a frame, to continue or cancel a watch that it was allowed to start.</summary>
    WatchControl,

    /// <summary>Any client, outside frames, to open and maintain its own lane.</summary>
    ClientSession,

    /// <summary>Only other nodes. A client is rejected whatever its rights, and even while access control is off.</summary>
    NodesOnly,
}

/// <summary>The rule for each <see cref="MessageKind"/>. Control messages have no kind, so no lane can carry them.</summary>
internal static class MessageRules
{
    /// <summary>Returns null for a kind without a rule, which clients may not send.</summary>
    public static MessageRule? Of(MessageKind kind) => kind switch
    {
        MessageKind.Put or MessageKind.Delete or MessageKind.Get or MessageKind.Scan or MessageKind.ListKeys or MessageKind.MultiGet
            or MessageKind.MultiPut or MessageKind.Add or MessageKind.AddWithExpiry or MessageKind.Acquire or MessageKind.Release
            or MessageKind.ClientRingQuery or MessageKind.WatchKeys or MessageKind.Transact or MessageKind.Declare or MessageKind.QueryIndex
            or MessageKind.DataCenterQuery or MessageKind.MergeableUpdate => MessageRule.ClientRequest,

        MessageKind.ContinueWatch or MessageKind.CancelWatch => MessageRule.WatchControl,

        MessageKind.LaneHello or MessageKind.LaneFrame or MessageKind.LaneAck => MessageRule.ClientSession,

        // Responses to clients
        MessageKind.Written or MessageKind.Deleted or MessageKind.Found or MessageKind.NotFound or MessageKind.ScanPage
            or MessageKind.KeyPage or MessageKind.Failure or MessageKind.MultiReply or MessageKind.ClientRing or MessageKind.Added
            or MessageKind.Acquired or MessageKind.WatchBatch or MessageKind.WatchUpdate or MessageKind.LaneWelcome
            or MessageKind.LaneRefused or MessageKind.Transacted or MessageKind.DataCenterStatus
            or MessageKind.Updated or MessageKind.Declared => MessageRule.NodesOnly,

        // Reservations of strong keys, and the steps of transactions
        MessageKind.Reserve or MessageKind.NoValue or MessageKind.ReadKey or MessageKind.StageIntent or MessageKind.ResolveIntent
            or MessageKind.KeyRead or MessageKind.StepVector or MessageKind.StepResults => MessageRule.NodesOnly,

        // Replication and heartbeats
        MessageKind.ReplicaRead or MessageKind.ReplicaStore or MessageKind.ReplicaScan or MessageKind.ReplicaKeyScan
            or MessageKind.ReplicaRecord or MessageKind.ReplicaStored or MessageKind.ReplicaRows or MessageKind.ReplicaKeys
            or MessageKind.ReplicaRefusal or MessageKind.HintSettled or MessageKind.HintReport or MessageKind.RegisterPrepare
            or MessageKind.RegisterQuery or MessageKind.RegisterAccept or MessageKind.RegisterVote or MessageKind.PartitionPrepare
            or MessageKind.RegisterVectorQuery or MessageKind.RegisterVector or MessageKind.SignOfLife or MessageKind.BacklogQuery
            or MessageKind.BacklogReport or MessageKind.RelayedWrite or MessageKind.DelegatedHint
            or MessageKind.ConditionUnlock => MessageRule.NodesOnly,

        // The change feed
        MessageKind.ChangeSubscribe or MessageKind.ChangeSubscribed or MessageKind.ChangePoll or MessageKind.ChangeBatch
            or MessageKind.ChangeRead or MessageKind.ChangePage or MessageKind.ChangeImport => MessageRule.NodesOnly,

        // Between Redis servers
        MessageKind.ChannelPublish or MessageKind.ChannelCountQuery or MessageKind.ChannelListQuery or MessageKind.ChannelCounts
            or MessageKind.ChannelNames or MessageKind.ForwardCommands or MessageKind.ForwardedReplies => MessageRule.NodesOnly,

        // Anti-entropy, transfers and purges
        MessageKind.TreeQuery or MessageKind.LeafQuery or MessageKind.RecordQuery or MessageKind.RecordPush or MessageKind.EntryOffer
            or MessageKind.TreeHashes or MessageKind.LeafEntries or MessageKind.EntriesWanted or MessageKind.TransferQuery
            or MessageKind.PurgeRaise or MessageKind.PurgeList or MessageKind.PurgeRemove or MessageKind.PurgeClose
            or MessageKind.PurgePrune or MessageKind.PurgeNumbersQuery or MessageKind.PurgeRaised or MessageKind.PurgeRemoved
            or MessageKind.PurgeNumbers or MessageKind.HoldingsQuery or MessageKind.HoldingsReport => MessageRule.NodesOnly,

        _ => null,
    };
}
