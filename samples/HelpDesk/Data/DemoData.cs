namespace HelpDesk.Data;

internal static class DemoData
{
    public static void EnsureCreated(AppDb db)
    {
        if (!db.Database.EnsureCreated())
            return;

        var (ann, bob, eve) = (NewAgent("Ann"), NewAgent("Bob"), NewAgent("Eve"));
        AddTicket(1, "Refund for a double payment", "The card was charged twice for one order. Please refund one payment.", bob, ann);
        AddTicket(2, "The printer jams", "Every second page gets stuck in the lower tray, whichever paper we use.", ann, bob, eve);
        AddTicket(3, "No password reset email", "The reset email does not arrive, and is not in the spam folder either.", eve, ann, bob);
        db.SaveChanges();

        static Agent NewAgent(string name) => new(Guid.NewGuid().ToString(), name);

        void AddTicket(int id, string title, string description, Agent assignee, params Agent[] others)
        {
            db.Tickets.Add(
                new()
                {
                    Id = id,
                    Title = title,
                    Description = description,
                    Assignee = assignee,
                }
            );
            db.Readers.AddRange(others.Append(assignee).Select(agent => new Reader(id, agent.Id)));
        }
    }
}
