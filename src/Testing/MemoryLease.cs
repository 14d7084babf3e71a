using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>A lease that a holder has acquired or renewed.</summary>
/// <param name="Holder">The holder.</param>
/// <param name="FencingToken">The holder's token.</param>
/// <param name="Duration">How long it lasts.</param>
/// <param name="Since">The clock's timestamp when it was acquired or last renewed.</param>
/// <param name="Record">The record written with the lease. Any other write ends the lease.</param>
internal sealed record MemoryLease(Guid Holder, long FencingToken, TimeSpan Duration, long Since, Record Record);
