using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>
/// Wraps a request to the <see cref="AkkaKvActor"/>, which responds with a <see cref="CorrelatedReply"/>. If the client throws,
/// the response is a <see cref="Status.Failure"/> whose <c>State</c> is this message.
/// </summary>
/// <param name="Request">The request.</param>
/// <param name="CorrelationId">Any value to return with the reply, such as an ID or the original sender.</param>
public sealed record CorrelatedRequest(IClientRequest Request, object? CorrelationId = null) : INoSerializationVerificationNeeded;

/// <summary>The response to a <see cref="CorrelatedRequest"/>.</summary>
/// <param name="Request">The original request.</param>
/// <param name="Reply">Its reply, which may be a <see cref="RequestFailure"/>.</param>
/// <param name="CorrelationId">The value that was sent with the request.</param>
public sealed record CorrelatedReply(IClientRequest Request, ClientReply Reply, object? CorrelationId) : INoSerializationVerificationNeeded;
