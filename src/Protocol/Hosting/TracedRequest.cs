using System.Diagnostics;
using Akka.Actor;

namespace AkkaKv.Hosting;

/// <summary>
/// Runs a request as part of a trace. The reply is that of the request. A local sender needs this only if the parent is not
/// <see cref="Activity.Current"/>.
/// </summary>
/// <param name="Request">A client request, a <see cref="ValueRequest"/> or a <see cref="CorrelatedRequest"/>.</param>
/// <param name="Parent">The span that the request belongs to; the default for none.</param>
public sealed record TracedRequest(object Request, ActivityContext Parent) : INoSerializationVerificationNeeded;
