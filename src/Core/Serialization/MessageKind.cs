namespace AkkaKv.Protocol;

/// <summary>
/// The wire number of each message, which is also its Akka manifest. The numbers are frozen and never reused.
/// </summary>
internal enum MessageKind
{
    /// <summary>No message.</summary>
    None = 0,

    /// <summary><see cref="Protocol.Put"/>.</summary>
    Put = 1,

    /// <summary><see cref="Protocol.Delete"/>.</summary>
    Delete = 2,

    /// <summary><see cref="Protocol.Get"/>.</summary>
    Get = 3,

    /// <summary><see cref="Protocol.Scan"/>.</summary>
    Scan = 4,

    /// <summary><see cref="Protocol.MultiGet"/>.</summary>
    MultiGet = 5,

    /// <summary><see cref="Protocol.MultiPut"/>.</summary>
    MultiPut = 6,

    /// <summary><see cref="Protocol.ClientRingQuery"/>.</summary>
    ClientRingQuery = 7,

    /// <summary><see cref="Protocol.Add"/>.</summary>
    Add = 8,

    /// <summary><see cref="Protocol.Acquire"/>.</summary>
    Acquire = 9,

    /// <summary><see cref="Protocol.Release"/>.</summary>
    Release = 10,

    /// <summary><see cref="Protocol.Written"/>.</summary>
    Written = 11,

    /// <summary><see cref="Protocol.Deleted"/>.</summary>
    Deleted = 12,

    /// <summary><see cref="Protocol.Found"/>.</summary>
    Found = 13,

    /// <summary><see cref="Protocol.NotFound"/>.</summary>
    NotFound = 14,

    /// <summary><see cref="Protocol.ScanPage"/>.</summary>
    ScanPage = 15,

    /// <summary>Any <see cref="RequestFailure"/>.</summary>
    Failure = 16,

    /// <summary><see cref="Protocol.MultiReply"/>.</summary>
    MultiReply = 17,

    /// <summary><see cref="Protocol.ClientRing"/>.</summary>
    ClientRing = 18,

    /// <summary><see cref="Protocol.Added"/>.</summary>
    Added = 19,

    /// <summary><see cref="Protocol.Acquired"/>.</summary>
    Acquired = 20,

    /// <summary><see cref="Protocol.ReplicaRead"/>.</summary>
    ReplicaRead = 21,

    /// <summary><see cref="Protocol.ReplicaStore"/>.</summary>
    ReplicaStore = 22,

    /// <summary><see cref="Protocol.ReplicaScan"/>.</summary>
    ReplicaScan = 23,

    /// <summary><see cref="Protocol.HintSettled"/>.</summary>
    HintSettled = 24,

    /// <summary><see cref="Protocol.HintReport"/>.</summary>
    HintReport = 25,

    /// <summary>A Paxos prepare request for a strong key.</summary>
    RegisterPrepare = 26,

    /// <summary>A read of a strong key's register.</summary>
    RegisterQuery = 27,

    /// <summary>A proposed value of a strong key.</summary>
    RegisterAccept = 28,

    /// <summary>A request for a node's keys in byte order.</summary>
    ReplicaKeyScan = 29,

    /// <summary>A Paxos prepare request for all new strong keys of a partition.</summary>
    PartitionPrepare = 30,

    /// <summary><see cref="Protocol.ReplicaRecord"/>.</summary>
    ReplicaRecord = 31,

    /// <summary><see cref="Protocol.ReplicaStored"/>.</summary>
    ReplicaStored = 32,

    /// <summary><see cref="Protocol.ReplicaRows"/>.</summary>
    ReplicaRows = 33,

    /// <summary><see cref="Protocol.ReplicaRefusal"/>.</summary>
    ReplicaRefusal = 34,

    /// <summary>An owner's vote on a strong key.</summary>
    RegisterVote = 35,

    /// <summary>A page of a node's keys.</summary>
    ReplicaKeys = 36,

    /// <summary><see cref="Protocol.ConditionUnlock"/>.</summary>
    ConditionUnlock = 37,

    /// <summary><see cref="Protocol.LaneHello"/>.</summary>
    LaneHello = 41,

    /// <summary><see cref="Protocol.LaneWelcome"/>.</summary>
    LaneWelcome = 42,

    /// <summary><see cref="Protocol.LaneRefused"/>.</summary>
    LaneRefused = 43,

    /// <summary><see cref="Protocol.LaneFrame"/>.</summary>
    LaneFrame = 44,

    /// <summary><see cref="Protocol.LaneAck"/>.</summary>
    LaneAck = 45,

    /// <summary><see cref="Protocol.SignOfLife"/>.</summary>
    SignOfLife = 51,

    /// <summary><see cref="Protocol.TreeQuery"/>.</summary>
    TreeQuery = 61,

    /// <summary><see cref="Protocol.LeafQuery"/>.</summary>
    LeafQuery = 62,

    /// <summary><see cref="Protocol.RecordQuery"/>.</summary>
    RecordQuery = 63,

    /// <summary><see cref="Protocol.RecordPush"/>.</summary>
    RecordPush = 64,

    /// <summary><see cref="Protocol.EntryOffer"/>.</summary>
    EntryOffer = 65,

    /// <summary><see cref="Protocol.TreeHashes"/>.</summary>
    TreeHashes = 71,

    /// <summary><see cref="Protocol.LeafEntries"/>.</summary>
    LeafEntries = 72,

    /// <summary><see cref="Protocol.EntriesWanted"/>.</summary>
    EntriesWanted = 73,

    /// <summary><see cref="Protocol.PurgeRaise"/>.</summary>
    PurgeRaise = 80,

    /// <summary><see cref="Protocol.PurgeList"/>.</summary>
    PurgeList = 81,

    /// <summary><see cref="Protocol.PurgeRemove"/>.</summary>
    PurgeRemove = 82,

    /// <summary><see cref="Protocol.PurgeClose"/>.</summary>
    PurgeClose = 83,

    /// <summary><see cref="Protocol.PurgeNumbersQuery"/>.</summary>
    PurgeNumbersQuery = 84,

    /// <summary><see cref="Protocol.PurgeRaised"/>.</summary>
    PurgeRaised = 85,

    /// <summary><see cref="Protocol.PurgeRemoved"/>.</summary>
    PurgeRemoved = 86,

    /// <summary><see cref="Protocol.PurgeNumbers"/>.</summary>
    PurgeNumbers = 87,

    /// <summary><see cref="Protocol.PurgePrune"/>.</summary>
    PurgePrune = 89,

    /// <summary><see cref="Protocol.TransferQuery"/>.</summary>
    TransferQuery = 90,

    /// <summary>Asks a member in which partitions it has stray copies or marks.</summary>
    HoldingsQuery = 91,

    /// <summary>The response to <see cref="HoldingsQuery"/>.</summary>
    HoldingsReport = 92,

    /// <summary>
    /// An <see cref="Protocol.Add"/> with a time to live.
    /// </summary>
    AddWithExpiry = 100,

    /// <summary><see cref="Protocol.ListKeys"/>.</summary>
    ListKeys = 110,

    /// <summary><see cref="Protocol.KeyPage"/>.</summary>
    KeyPage = 111,

    /// <summary><see cref="Protocol.QueryIndex"/>.</summary>
    QueryIndex = 112,

    /// <summary><see cref="Protocol.ChangeSubscribe"/>.</summary>
    ChangeSubscribe = 150,

    /// <summary><see cref="Protocol.ChangeSubscribed"/>.</summary>
    ChangeSubscribed = 151,

    /// <summary><see cref="Protocol.ChangePoll"/>.</summary>
    ChangePoll = 152,

    /// <summary><see cref="Protocol.ChangeBatch"/>.</summary>
    ChangeBatch = 153,

    // 154 is retired.

    /// <summary><see cref="Protocol.ChangeRead"/>.</summary>
    ChangeRead = 155,

    /// <summary><see cref="Protocol.ChangePage"/>.</summary>
    ChangePage = 156,

    /// <summary><see cref="Protocol.ChangeImport"/>.</summary>
    ChangeImport = 157,

    /// <summary><see cref="Protocol.WatchKeys"/>.</summary>
    WatchKeys = 160,

    /// <summary><see cref="Protocol.WatchBatch"/>.</summary>
    WatchBatch = 161,

    /// <summary><see cref="Protocol.ContinueWatch"/>.</summary>
    ContinueWatch = 162,

    /// <summary><see cref="Protocol.CancelWatch"/>.</summary>
    CancelWatch = 163,

    /// <summary><see cref="Protocol.WatchUpdate"/>.</summary>
    WatchUpdate = 164,

    /// <summary>A node's read of a strong key that delays other writers.</summary>
    Reserve = 170,

    /// <summary>The response to <see cref="Reserve"/> for a key without a value.</summary>
    NoValue = 171,

    /// <summary><see cref="Protocol.ChannelPublish"/>.</summary>
    ChannelPublish = 175,

    /// <summary><see cref="Protocol.ChannelCountQuery"/>.</summary>
    ChannelCountQuery = 176,

    /// <summary><see cref="Protocol.ChannelListQuery"/>.</summary>
    ChannelListQuery = 177,

    /// <summary><see cref="Protocol.ChannelCounts"/>.</summary>
    ChannelCounts = 178,

    /// <summary><see cref="Protocol.ChannelNames"/>.</summary>
    ChannelNames = 179,

    /// <summary><see cref="Protocol.Transact"/>.</summary>
    Transact = 180,

    /// <summary><see cref="Protocol.Transacted"/>.</summary>
    Transacted = 181,

    /// <summary>A transaction's read of one key.</summary>
    ReadKey = 182,

    /// <summary>A transaction's provisional write of one key.</summary>
    StageIntent = 183,

    /// <summary>Applies or discards a provisional write.</summary>
    ResolveIntent = 184,

    /// <summary>The response to a step of a transaction.</summary>
    KeyRead = 185,

    /// <summary>Redis commands for another node to run.</summary>
    ForwardCommands = 186,

    /// <summary>The replies to forwarded Redis commands.</summary>
    ForwardedReplies = 187,

    /// <summary>A read of several strong keys from one of their owners.</summary>
    RegisterVectorQuery = 190,

    /// <summary>The response to <see cref="RegisterVectorQuery"/>.</summary>
    RegisterVector = 191,

    /// <summary>Several steps of transactions, for the first owner of their keys.</summary>
    StepVector = 192,

    /// <summary>The response to <see cref="StepVector"/>.</summary>
    StepResults = 193,

    /// <summary>A client's check of a node's data center.</summary>
    DataCenterQuery = 200,

    /// <summary>The response to <see cref="DataCenterQuery"/>.</summary>
    DataCenterStatus = 201,

    /// <summary>A request for the age of a member's undelivered writes.</summary>
    BacklogQuery = 202,

    /// <summary>The response to <see cref="BacklogQuery"/>.</summary>
    BacklogReport = 203,

    /// <summary>A write for several replicas in another data center.</summary>
    RelayedWrite = 204,

    /// <summary>A change of a counter, set or map.</summary>
    MergeableUpdate = 205,

    /// <summary>The response to <see cref="MergeableUpdate"/>.</summary>
    Updated = 206,

    /// <summary>A range hint that a leaving member passes to an owner.</summary>
    DelegatedHint = 230,

    /// <summary>The rules, feeds and indexes that an application requires.</summary>
    Declare = 240,

    /// <summary>The response to <see cref="Declare"/>.</summary>
    Declared = 241,
}
