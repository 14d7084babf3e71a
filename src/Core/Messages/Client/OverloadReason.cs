namespace AkkaKv.Protocol;

/// <summary>The limit that caused an <see cref="Overloaded"/>. The numbers are part of the wire format, and the names of metrics.</summary>
internal enum OverloadReason
{
    /// <summary>From the client itself.</summary>
    Unknown = 0,

    // On the wire, 1 and 2 stand for TooManyLogins and RateLimited.
    Requests = 3,
    LargeValues = 4,
    FairShare = 5,
    Reads = 6,
    StoreQueue = 7,
    Expired = 8,
    UnreadResponses = 9,
    Memory = 10,
    Transactions = 11,
    Backups = 12,
    Watches = 13,
    HotKey = 14,
}
