namespace AkkaKv.Simulation.Tests;

public sealed class TransactionAdmissionTests
{
    [Theory]
    [InlineData(0, TransactionAdmission.Minimum - 1, TransactionAdmission.Minimum)]
    [InlineData(5_000, 4_400, 5_000)]
    [InlineData(100_000, 16_383, 16_384)]
    public void Node_should_admit_about_what_it_finishes_in_a_second(int perSecond, int admitted, int refused)
    {
        var admission = new TransactionAdmission();
        for (var tick = 0; tick < 50; tick++)
        {
            for (var i = 0; i < perSecond / 10; i++) admission.RecordCompletion();
            admission.Tick();
        }

        Assert.Equal((true, false), (admission.Allows(admitted), admission.Allows(refused)));
    }
}
